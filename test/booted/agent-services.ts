// Adds services to three booted hosts that only use agents, each for something that two hosts must not have at
// once: a systemd unit that takes 10 s to stop, an address, and the same with an OCF agent of Debian. Tests do
// not ask koi which host has them: the unit writes a log, and the test network records addresses.
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Duration } from '@koi/lib/base/time';
import type { GuestCluster } from './guest-cluster.ts';

/** The address for the agent `virtual-ip`. */
export const ADDRESS = '192.0.2.100';
const OCF_ADDRESS = '192.0.2.101';

// Without priorities, so all go down at the same time.
const SERVICES: Readonly<Record<string, string>> = {
  slow: 'agent: systemd-unit\nunit: slow.service\nstatus: { every: 1s }\n',
  address: `agent: virtual-ip\ninterface: eth0\naddresses: ${ADDRESS}/32\n`,
  ocf: `agent: ocf
resource-agent: heartbeat/IPaddr2
parameters: [ip=${OCF_ADDRESS}, cidr_netmask=32, nic=eth0]
`,
};

const PROGRAM = `#!/usr/bin/perl
# slow HOST DIRECTORY: runs until it is told to end, and then 10 s longer. It writes one file for each run: its
# name has the start time, its content the last time at which the program ran, by a clock that all hosts share.
use strict;
use warnings;
use Time::HiRes qw(clock_gettime CLOCK_MONOTONIC sleep);
my ($host, $folder) = @ARGV;
my ($now, $end) = clock_gettime(CLOCK_MONOTONIC);
$SIG{TERM} = sub { $end //= $now + 10 };
open my $log, '>', sprintf '%s/%s-%015.4f', $folder, $host, $now or die;
while (!defined $end || $now < $end) {
    $now = clock_gettime(CLOCK_MONOTONIC);
    sysseek $log, 0, 0;
    syswrite $log, sprintf '%015.4f', $now;
    sleep 0.005;
}
syswrite $log, ' by itself';
`;

/** Not enabled, because koi starts it. koi must also keep systemd from doing so. */
const UNIT = (folder: string): string => `[Service]
ExecStart=/usr/bin/perl ${folder}/program %H ${folder}
Restart=always
`;

/** A change from one host's run of the unit to the next. */
export interface UnitHandover {
  readonly from: string;
  readonly to: string;
  /** How long the unit ran on no host. Negative if it ran on two. */
  readonly gap: Duration;
  /** Whether the unit had the time that it needs to stop. */
  readonly whole: boolean;
}

export class AgentServices {
  readonly #cluster: GuestCluster;
  /** A directory that all guests share. */
  readonly #folder: string;

  constructor(cluster: GuestCluster) {
    this.#cluster = cluster;
    this.#folder = join(cluster.shared, 'slow');
  }

  /** Adds the services to hosts with koi. */
  async add(): Promise<void> {
    mkdirSync(this.#folder);
    writeFileSync(join(this.#folder, 'program'), PROGRAM);
    const unit = join(this.#folder, 'slow.service');
    writeFileSync(unit, UNIT(this.#folder));
    await this.#cluster.typeEverywhere(() => `cp '${unit}' /etc/systemd/system/`);
    for (const [name, settings] of Object.entries(SERVICES)) {
      await this.#cluster.addService(name, settings);
    }
  }

  /** Waits until the unit runs on another host than the given one, which had it last. */
  async untilHandover(from: string): Promise<UnitHandover> {
    return await this.#cluster.untilTrue('the unit runs elsewhere', async () => {
      const last = this.#handovers().at(-1);
      return last?.from === from && last.to !== from ? last : undefined;
    });
  }

  /** Finds moments at which two hosts had the same thing, as sentences. */
  faults(): readonly string[] {
    const { network } = this.#cluster;
    const twice = this.#handovers().filter(({ gap }) => gap <= 0);
    return [
      ...twice.map(({ from, to, gap }) => `the unit ran on ${from} and ${to} for ${-gap} ms`),
      ...[ADDRESS, OCF_ADDRESS].flatMap((address) => network.conflicts(address)),
    ];
  }

  #handovers(): readonly UnitHandover[] {
    const runs = readdirSync(this.#folder)
      .filter((name) => /^[abc]-/.test(name))
      .map((name) => {
        const [host = '', from] = name.split('-');
        const [until = from, end] =
          readFileSync(join(this.#folder, name), 'utf8').match(/\S+/g) ?? [];
        return {
          host,
          from: Number(from) * 1_000,
          until: Number(until) * 1_000,
          whole: end !== undefined,
        };
      })
      .toSorted((one, other) => one.from - other.from);
    return runs.slice(1).map(({ host, from }, index) => {
      const before = runs.slice(0, index + 1);
      const until = Math.max(...before.map((run) => run.until));
      const { host: last = '', whole = false } = before.at(-1) ?? {};
      return { from: last, to: host, gap: from - until, whole };
    });
  }
}
