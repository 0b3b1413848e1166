// Tests which faults of links keep the verdict from READY, and which are only warnings.
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import type { LinkFault } from '@koi/lib/protocol/link-fault';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { Roster } from '../choice/roster.ts';
import { charterOf, optionsFor } from '../elector-core.fixture.ts';
import type { Charter } from '../facts/charter.ts';
import { Peers } from '../leadership/peers.ts';
import { RunningCluster } from '../mastership/running-cluster.fixture.ts';
import { linkReasons, linkWarnings } from './failover-links.ts';
import type { ViewSource } from './view-source.ts';

const CONDITION = { http: 'unset', httpProblem: '', diskProblem: '' } as const;
const NOW = 60_000;

interface Layout {
  readonly electors?: number;
  readonly leader?: string;
  /** The master is a, and the first of the others is preferred. */
  readonly runners?: string;
  readonly inSync?: boolean;
  readonly absent?: string;
  readonly justBack?: string;
}

/** Judges faults such as `b>c cut`, or `B>c cut` for the runner of b. Returns the numbers of reasons and warnings. */
function judge(faults: readonly string[], layout: Layout = {}): string {
  const { electors: count = 3, leader = 'a', runners = 'ab', absent, justBack } = layout;
  const faultsOf = (daemon: string) =>
    faults
      .filter((text) => text.startsWith(daemon))
      .map((text) => ({ elector: text[2], kind: text.slice(4) }) as LinkFault);
  const options = optionsFor(leader, count);
  const peers = new Peers(options);
  peers.condition = { ...CONDITION, linkFaults: faultsOf(leader) };
  for (const peer of peers.listed()) {
    peer.condition = { ...CONDITION, linkFaults: faultsOf(peer.name) };
    if (peer.name !== absent) peer.heardAt = NOW;
    if (peer.name === justBack) peer.heardSince = NOW - 1_000;
  }
  const roster = new Roster(options.times);
  for (const [index, name] of [...runners].entries()) {
    const linkFaults = faultsOf(name.toUpperCase());
    roster.connect(name, name, options.timesDigest, NOW);
    roster.report(name, name, reportOf(1, { priority: -index, linkFaults }), NOW);
  }
  const set = { service: 'db', members: [...runners], next: [], commits: 'available' };
  const inSync = layout.inSync ? [set as unknown as InSyncSet] : [];
  const charter = charterOf(1, { master: 'a', runners: [...runners], inSync });
  const source = { options, peers, roster, charter, leader, now: NOW } as ViewSource & {
    readonly charter: Charter;
  };
  const views = options.electors.map((one) => {
    const known = { role: 'follower', charter: true, problem: '', standstill: undefined } as const;
    return { ...one, ...known, heard: one.name !== absent };
  });
  const reasons = linkReasons(source, views);
  return `${reasons.length} needed, ${linkWarnings(source, { reasons }).length} spare`;
}

const FIVE = { electors: 5 };

const CASES: readonly (readonly [string, readonly string[], Layout, string])[] = [
  [
    'the standby and the witness lose large packets',
    ['b>c small-only', 'c>b small-only'],
    {},
    '1 needed, 0 spare',
  ],
  ['only one end notices that', ['c>b small-only'], { leader: 'c' }, '1 needed, 0 spare'],
  [
    'the standby and the witness are cut apart',
    ['b>c cut', 'B>c cut', 'c>b cut'],
    {},
    '2 needed, 0 spare',
  ],
  ['the witness cannot call the standby, which can lead', ['c>b cut'], {}, '0 needed, 1 spare'],
  [
    'the standby cannot call the witness, which has to lead',
    ['b>c cut', 'B>c cut'],
    {},
    '1 needed, 0 spare',
  ],
  [
    "the standby's elector relays for its runner",
    ['B>c cut'],
    { leader: 'c' },
    '0 needed, 1 spare',
  ],
  ["the master's host has the bad link", ['a>c small-only', 'b>a cut'], {}, '0 needed, 2 spare'],
  [
    'one of five electors is behind a tunnel',
    ['e>b small-only', 'e>c small-only', 'e>d small-only'],
    FIVE,
    '0 needed, 3 spare',
  ],
  [
    'the four that are left fall into two pairs',
    ['b>d small-only', 'b>e small-only', 'c>d small-only', 'c>e small-only'],
    FIVE,
    '4 needed, 0 spare',
  ],
  [
    'the elector that would lead first is behind a tunnel',
    ['b>c small-only', 'b>d small-only', 'b>e small-only'],
    { ...FIVE, runners: 'ac' },
    '3 needed, 0 spare',
  ],
  [
    'the only standby of five hosts is behind a tunnel',
    ['e>b small-only', 'e>c small-only', 'e>d small-only'],
    { ...FIVE, runners: 'ae' },
    '1 needed, 2 spare',
  ],
  [
    'a runner without a vote cannot reach the next leader',
    ['R>b small-only'],
    { runners: 'ar' },
    '1 needed, 0 spare',
  ],
  [
    'it cannot reach an elector that would not lead',
    ['R>c small-only'],
    { runners: 'ar' },
    '0 needed, 1 spare',
  ],
  [
    'it reaches only the elector of the master',
    ['R>b cut', 'R>c cut'],
    { runners: 'ar' },
    '1 needed, 1 spare',
  ],
  ['a second standby is not needed', ['R>b small-only'], { runners: 'abr' }, '0 needed, 1 spare'],
  [
    'the data of a second standby must be compared',
    ['R>b small-only'],
    { runners: 'abr', inSync: true },
    '1 needed, 0 spare',
  ],
  ['an elector is down', ['b>e cut'], { ...FIVE, absent: 'e' }, '0 needed, 0 spare'],
  [
    'an elector is not heard because of its link',
    ['b>c stalled', 'a>c small-only'],
    { absent: 'c' },
    '0 needed, 2 spare',
  ],
  [
    'an elector has just come back',
    ['b>c cut', 'B>c cut', 'c>b stalled'],
    { justBack: 'c' },
    '0 needed, 0 spare',
  ],
];

for (const [title, faults, layout, expected] of CASES)
  test(`links of a failover: ${title}`, (t) => t.is(judge(faults, layout), expected));

test('a link that a failover needs keeps the verdict from READY until its first test has passed', (t) => {
  const untested = (elector: string) => ({ elector, kind: 'untested' }) as const;
  const cluster = new RunningCluster({
    s: { linkFaults: [untested('a'), untested('b'), untested('c')] },
  });
  t.like(cluster.view.reasons[0], { code: 'check-unknown', host: 's', impact: 'risky-failover' });
  t.deepEqual(cluster.view.warnings, []);
  cluster.run(500, { s: {} });
  t.deepEqual(cluster.view.reasons, []);
});

test('the verdict and `why` name the hosts of a bad link, its likely cause and the remedy', (t) => {
  const small = (elector: string) => ({ elector, kind: 'small-only' }) as const;
  const cluster = new RunningCluster({ s: { linkFaults: [small('a'), small('b')] } });
  const { blocked, reasons, warnings } = cluster.view;
  t.regex(`${blocked}`, /^a failover needs .* between a and s .* wrong MTU\. Lower the MTU/);
  t.regex(`${reasons[0]?.cause}`, /^a failover needs the link between a and s, which .* MTU$/);
  t.regex(`${warnings}`, /^the link between b and s passes only small packets/);
  t.like(cluster.driver.core.explain(undefined, 0, cluster.now), { blocked, warnings });
  t.true(cluster.driver.core.present(cluster.now)?.needsBadLink);
  cluster.run(500, { s: {} });
  t.like(cluster.view, { blocked: [], warnings: [] });
});

test("a cut link to an elector is shown only when that one's return is some seconds ago", (t) => {
  const s = { linkFaults: [{ elector: 'b', kind: 'cut' } as const] };
  const cluster = new RunningCluster({ s });
  t.deepEqual(cluster.view.warnings, []);
  cluster.run(5_000, { s });
  t.regex(`${cluster.view.warnings}`, /^the link from s to the elector of b is down/);
});
