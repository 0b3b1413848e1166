// The text that a master stores in the cluster, such as "7 + a b -c": its epoch; + if it has data and saves them to its
// disk; its name; the hosts that keep up with it, and, each after a -, the known hosts that do not. koi itself knows
// which hosts are in sync, but the release ef68232 needs them here.

export interface RedisValue {
  readonly epoch: number;
  readonly isOnDisk: boolean;
  readonly master: string;
  readonly close: readonly string[];
  readonly behind: readonly string[];
}

/** Undefined if there has been no master yet. */
export function redisValueIn(text: string): RedisValue | undefined {
  if (text === '') return undefined;
  const [epoch = '', disk, master = '', ...hosts] = text.trim().split(/\s+/);
  return {
    epoch: /^\d{1,15}$/.test(epoch) ? Number(epoch) : 0,
    isOnDisk: disk === '+',
    master,
    close: hosts.filter((host) => !host.startsWith('-')),
    behind: hosts.filter((host) => host.startsWith('-')).map((host) => host.slice(1)),
  };
}

/** `members` gives the order of the hosts. */
export function redisValueText(value: RedisValue, members: readonly string[]): string {
  const hosts = members.flatMap((host) => {
    if (value.close.includes(host)) return [host];
    return value.behind.includes(host) ? [`-${host}`] : [];
  });
  return [value.epoch, value.isOnDisk ? '+' : '.', value.master, ...hosts].join(' ');
}

/** Whether the host has had the cluster's data. */
export function knows(value: RedisValue | undefined, host: string): boolean {
  return value !== undefined && [value.master, ...value.close, ...value.behind].includes(host);
}
