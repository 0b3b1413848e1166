// What the agent of MariaDB and MySQL remembers until the host boots. Each flag is a file of its own. Names and
// texts must not change: servers keep running through an upgrade, and the kill after a lost lease removes `up` without
// Node.

export interface Flags {
  /** koi has started the server, and has not stopped it. */
  readonly isStarted: boolean;
  /** The server runs, but does not know yet which transactions its relay log or its copy contains. */
  readonly isUnprepared: boolean;
  /** The epoch in which koi has made the server writable, until koi revokes that. */
  readonly writableIn: number | undefined;
  /** The last promotion or demotion that koi has begun, until the server starts again or follows somebody. */
  readonly roleChange: { readonly to: 'primary' | 'standby'; readonly epoch: number } | undefined;
  /** The host that the standby shall follow. It has an epoch if it is the master. */
  readonly source:
    | { readonly host: string; readonly address: string; readonly epoch: number | undefined }
    | undefined;
  /** The standby has every commit that it has confirmed. A power cut may lose some, and also clears this flag. */
  readonly isRelayLogComplete: boolean;
  /** The transactions in the relay log, while the server itself does not report them. */
  readonly received: string | undefined;
  /** The position at which the standby has failed to execute its relay log, and has fetched that again. */
  readonly refetchedAt: string | undefined;
  /** koi has stopped a read replica's threads to change its source. */
  readonly isChangingSource: boolean;
  /** The accounts of foreign replicas that koi has shut out. */
  readonly shutOut: readonly string[];
}

/**
 * The name of a flag's file, and the conversion between value and text. An undefined text means that there is no file.
 */
interface FlagFile<Value> {
  readonly name: string;
  valueIn(text: string | undefined): Value;
  textOf(value: Value): string | undefined;
}

/** Describes a boolean flag that is true if its file exists. */
function existence(name: string): FlagFile<boolean> {
  return { name, valueIn: (text) => text !== undefined, textOf: (isSo) => (isSo ? '' : undefined) };
}

function plainText(name: string): FlagFile<string | undefined> {
  return { name, valueIn: (text) => text, textOf: (text) => text };
}

export const FLAG_FILES: { readonly [Name in keyof Flags]: FlagFile<Flags[Name]> } = {
  isStarted: existence('up'),
  isUnprepared: existence('unprepared'),
  writableIn: {
    name: 'writable',
    valueIn: (text = '') => (/^\d+$/.test(text) ? Number(text) : undefined),
    textOf: (epoch) => epoch?.toString(),
  },
  roleChange: {
    name: 'role-change',
    valueIn(text = '') {
      const [, to, epoch] = /^(\w+) (\d+)$/.exec(text) ?? [];
      return to === 'primary' || to === 'standby' ? { to, epoch: Number(epoch) } : undefined;
    },
    textOf: (change) => change && `${change.to} ${change.epoch}`,
  },
  source: {
    name: 'source',
    valueIn(text = '') {
      const [host = '', address = '', epoch = ''] = text.split(' ');
      if (host === '') return undefined;
      return { host, address, epoch: epoch === '' ? undefined : Number(epoch) };
    },
    textOf: (source) => source && `${source.host} ${source.address} ${source.epoch ?? ''}`,
  },
  isRelayLogComplete: existence('whole'),
  received: plainText('received'),
  refetchedAt: plainText('refetched'),
  isChangingSource: existence('changing'),
  shutOut: {
    name: 'shut-out',
    valueIn: (text = '') => text.split('\n').filter((user) => user !== ''),
    textOf: (users) => (users.length === 0 ? undefined : `${users.join('\n')}\n`),
  },
};
