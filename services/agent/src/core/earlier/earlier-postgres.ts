// What earlier releases have left for a PostgreSQL server that still runs: their files under /run, and their lines in
// its configuration. The agent takes all of that over without a restart of the server.
import type { Member } from '../facts/invocation.ts';

/** Up to c33d94e, each of the agent's flags had a file of its own. */
export const FLAG_FILES = ['fitted', 'vain', 'former-slot', 'unarchived', 'inherited'] as const;

export type FlagFile = (typeof FLAG_FILES)[number];

/**
 * Parses the agent's flags from the separate files in which earlier releases stored them. `textOf` returns a file's
 * text, or undefined if there is no such file.
 */
export function flagsInFiles(textOf: (name: FlagFile) => string | undefined) {
  const settings = [...(textOf('fitted') ?? '').matchAll(/^#?(\w+)=(.*)$/gm)];
  const errors = (textOf('vain') ?? '').split('\n');
  return {
    hostSettings: Object.fromEntries(settings.map(([, name = '', value = '']) => [name, value])),
    copyError: errors.find((line) => line !== '' && !line.startsWith('WARNING')),
    formerSlot: textOf('former-slot'),
    unarchived: textOf('unarchived'),
    inherited: textOf('inherited'),
  };
}

/**
 * Parses follow.conf, and returns the host that the standby follows with its epoch, or undefined if the text names no
 * host. The line looks like "primary_conninfo = 'host=192.0.2.1 …' # a # epoch 7". 05514e2 wrote no name there, and
 * ef68232 no epoch either.
 */
export function sourceIn(text: string, members: readonly Member[]) {
  const [, address, name, epoch] =
    /host=(\S+) .*'(?: # (\S+))??(?: # epoch (\d*))?$/m.exec(text) ?? [];
  if (address === undefined) return undefined;
  const host = name ?? members.find((one) => one.address === address)?.name ?? address;
  return { host, epoch: epoch ? Number(epoch) : undefined };
}

/**
 * Returns the lines of koi's postgresql.conf (`text`) whose settings koi now passes on the command line: `hba_file`,
 * port, socket directories and the `fixed` settings. ef68232 wrote them into the file, and a server that it started
 * needs them until it restarts.
 */
export function commandLineIn(text: string, fixed: Iterable<string>): string {
  const names = ['hba_file', 'port', 'unix_socket_directories', ...fixed];
  const lines = text.split('\n').filter((line) => names.includes(line.split(' ')[0] ?? ''));
  return lines.map((line) => `${line}\n`).join('');
}

/**
 * Whether the server's command line sets `recovery_min_apply_delay`, so that only a restart can change it. 05514e2
 * ruled out a delay in this way.
 */
export function hasFixedDelay(commandLine: ReadonlyMap<string, string>): boolean {
  return commandLine.has('recovery_min_apply_delay');
}

/** Whether a line of pg_hba.conf is the rule that koi wrote up to 05514e2, which admits its role from any address. */
export function isOpenRule(line: string): boolean {
  return /^host(ssl)? all,replication koi all scram-sha-256$/.test(line);
}
