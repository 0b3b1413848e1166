// Tests which services a hand-back takes, where they stay active, and what it refuses.
import { create, type MessageInitShape } from '@bufbuild/protobuf';
import { ClusterSchema, RestartStep } from '@koi/gen/koi/cluster/v1/cluster_pb';
import {
  CheckResult,
  ReadReplicaState,
  type ServiceSchema,
  ServiceState,
} from '@koi/gen/koi/cluster/v1/service_pb';
import type { Handover, HostService } from '@koi/lib/services/hand-back';
import test from 'ava';
import { chooseDepartures } from './departure-choice.ts';
import { describeDeparture, stepsOf } from './hand-back-plan.ts';

type Reported = Omit<MessageInitShape<typeof ServiceSchema>, '$typeName'>;

interface Case {
  readonly a?: readonly HostService[];
  readonly b?: readonly HostService[];
  readonly onA?: Reported;
  readonly onB?: Reported;
  readonly cluster?: { maintenance?: boolean; epoch?: bigint; restart?: { step: RestartStep } };
  readonly names?: readonly string[];
  readonly keepsStandbys?: boolean;
}

const DB: HostService = { name: 'db', agent: 'postgresql', isInstalled: true };
const POOLER: HostService = { name: 'pool', agent: 'pgbouncer', isInstalled: true, pooled: 'db' };
const SCRIPTS: HostService = { name: 'web', agent: '', isInstalled: true };
const HANDOVER: Handover = {
  service: 'db',
  primary: 'a',
  address: '192.0.2.1',
  epoch: 3,
  hosts: ['a', 'b'],
  keepsStandbys: false,
};
const STOPPED: Reported = { state: ServiceState.STOPPED };
const BEHIND: Reported = { state: ServiceState.STARTED };

function noted(
  isInstalled: boolean,
  stage: 'noted' | 'released' | 'closed' = 'noted',
): readonly HostService[] {
  return [{ ...DB, isInstalled, note: { handover: HANDOVER, stage } }];
}

/** A service of this agent, with a failed check on the master. */
function failing(agent: string, name: string): Case {
  const onA = { state: ServiceState.PROMOTED, checks: [{ name, result: CheckResult.FAILED }] };
  return { a: [{ ...DB, agent }], b: [{ ...DB, agent }], onA };
}

function choose({
  a = [DB],
  b = [DB],
  onA,
  onB,
  cluster,
  names = [],
  keepsStandbys = false,
}: Case) {
  const runners = [
    {
      name: 'a',
      address: '192.0.2.1',
      services: [{ ...(onA ?? { state: ServiceState.PROMOTED }), name: 'db' }],
    },
    {
      name: 'b',
      address: '192.0.2.2',
      services: [{ ...(onB ?? { ...BEHIND, promotable: true }), name: 'db' }],
    },
  ];
  const hosts = new Map(Object.entries({ a, b }));
  return chooseDepartures({
    cluster: create(ClusterSchema, { master: 'a', epoch: 3n, runners, ...cluster }),
    hosts,
    names,
    keepsStandbys,
  });
}

/** The primary, the hosts that still have the service, and those that are not released. */
const CHOSEN: readonly (readonly [string, Case, string])[] = [
  ['the master is the primary', {}, 'a ab ab'],
  ['a standby that is behind may stay stopped', { onB: BEHIND }, 'a ab ab'],
  [
    'a delayed replica can be kept',
    {
      keepsStandbys: true,
      onB: { ...BEHIND, replication: { readReplica: ReadReplicaState.DELAYED } },
    },
    'a ab ab',
  ],
  [
    'a primary that has booted in maintenance stays the primary',
    { a: noted(true), b: noted(false), onA: STOPPED, cluster: { maintenance: true } },
    'a a ab',
  ],
  [
    'a primary that has left stays the primary in any epoch',
    { a: noted(false), b: noted(false), onA: STOPPED, cluster: { epoch: 9n } },
    'a  ab',
  ],
  [
    'the cluster may still have to forget the service',
    { a: noted(false, 'released'), b: noted(false, 'released') },
    'a  ',
  ],
  [
    'a host that has come back with the service is a standby',
    { a: noted(false, 'closed'), onA: STOPPED },
    'a b b',
  ],
];

for (const [title, given, expected] of CHOSEN) {
  test(title, (t) => {
    const summaries = choose(given).departures.map(
      ({ handover, installed, unreleased }) =>
        `${handover.primary} ${installed.join('')} ${unreleased.join('')}`,
    );
    t.deepEqual(summaries, [expected]);
  });
}

const REFUSED: readonly (readonly [Case, RegExp])[] = [
  [
    {
      onA: {
        state: ServiceState.PROMOTED,
        checks: [{ name: 'configuration-starts', result: CheckResult.WARNING }],
      },
    },
    /might fail to restart/,
  ],
  [{ names: ['shop'] }, /no host has a service named shop/],
  [{ a: [DB, SCRIPTS], names: ['web'] }, /web has its own scripts/],
  [{ a: [{ ...SCRIPTS, agent: 'ocf' }], names: ['web'] }, /web uses the agent ocf/],
  [{ a: [DB, POOLER], names: ['db'] }, /must be handed back together/],
  [{ a: [DB, POOLER], names: ['pool'] }, /pool sends its clients to the primary of db/],
  [{ b: [{ ...DB, agent: 'redis' }] }, /different agents for db/],
  [{ cluster: { maintenance: true } }, /is in maintenance/],
  [{ cluster: { restart: { step: RestartStep.STOP } } }, /rolling restart/],
  [{ onA: STOPPED }, /db is not promoted on any host/],
  [
    { a: noted(true), onA: STOPPED, cluster: { epoch: 4n } },
    /cannot tell which host should keep running it/,
  ],
  [{ keepsStandbys: true, onB: BEHIND }, /db on b has not caught up with a/],
  [{ keepsStandbys: true, b: noted(false) }, /was started without --keep-standbys/],
  [
    { a: noted(false, 'closed'), onB: { state: ServiceState.PROMOTED } },
    /koi has since promoted it on b/,
  ],
  [
    {
      keepsStandbys: true,
      onA: { state: ServiceState.PROMOTED, pendingRestart: 'max_connections' },
    },
    /needs a restart/,
  ],
  [
    {
      onA: {
        state: ServiceState.PROMOTED,
        checks: [{ name: 'saves', result: CheckResult.FAILED }],
      },
    },
    /could lose data/,
  ],
  [failing('virtual-ip', 'provider-routes'), /the provider might not be routing db to a/],
  [failing('dns', 'dns-name'), /the DNS name of db might not point to a/],
];

for (const [given, message] of REFUSED) {
  test(`refused: ${message.source}`, (t) => void t.throws(() => choose(given), { message }));
}

test('without names, a service with scripts stays, and a finished one needs nothing', (t) => {
  const choice = choose({
    a: [...noted(false, 'closed'), SCRIPTS],
    b: noted(false, 'released'),
    cluster: { maintenance: true },
  });
  t.like(choice, {
    departures: [],
    finished: ['db'],
    staying: [{ name: 'web' }],
    hasMaintenance: false,
  });
});

test('a DNS name stays on the master, and nothing is started for it', (t) => {
  const name = [{ ...DB, agent: 'dns' }];
  const choice = choose({ a: name, b: name, keepsStandbys: true });
  t.regex(
    choice.departures.flatMap(describeDeparture).join('\n'),
    /^db: the name stays on a[^\n]*$/,
  );
  const titles = stepsOf(choice).map(({ title }) => title);
  t.true(titles.includes('leaves db stopped on a'));
  t.notRegex(titles.join('\n'), /systemd|is replicating/);
});

test('a timer leaves koi too, and is never started on a standby', (t) => {
  const timer = [{ ...DB, agent: 'systemd-timer' }];
  const choice = choose({ a: timer, b: timer, keepsStandbys: true });
  t.deepEqual(choice.departures.flatMap(describeDeparture), [
    'db: the timer is enabled on a, and keeps its schedule',
    'db: it stays disabled on b',
  ]);
  t.true(stepsOf(choice).some(({ title }) => title === 'leaves db stopped on b'));
});

test('the service of a local agent leaves only if the agent declares units, or it has a note', (t) => {
  const plain = { ...DB, agent: 'local/flag' };
  t.like(choose({ a: [plain], b: [plain] }), { departures: [], staying: [{ name: 'db' }] });
  const declared = [{ ...plain, declaresUnits: true }];
  t.deepEqual(choose({ a: declared, b: declared }).departures.flatMap(describeDeparture), [
    'db: restarts on a under systemd. Clients have to reconnect',
    'db: nothing runs on b',
  ]);
  const withdrawn = noted(false).map((one) => ({ ...one, agent: plain.agent }));
  t.like(choose({ a: withdrawn, b: withdrawn, onA: STOPPED }).departures[0], { isDecided: true });
});
