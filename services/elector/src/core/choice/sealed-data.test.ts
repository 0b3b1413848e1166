// Tests each condition of the rules that decide from seals who has every confirmed commit (D3 to D9).
import type { InSyncSet } from '@koi/lib/protocol/in-sync-set';
import test from 'ava';
import { having, LOST, SEAL, sealedAt, setOf, situation, type Told } from './rule-input.fixture.ts';
import {
  acceptedLoss,
  awaitedSeals,
  setsAfterElection,
  setsAfterRelease,
  withAllSets,
} from './sealed-data.ts';

type Hosts = Readonly<Record<string, Told>>;

const at = (position: string) => having(sealedAt(position));
const OFF = { commits: 'off' } as const;
const END_OF_S = { end: { host: 's', data: '4.9' } };

/** Who is in sync after the election of r, of the members r and s. */
const MEMBERS: readonly (readonly [string, string, Hosts, Partial<InSyncSet>])[] = [
  ['only r, if it has all commits and s is lost', 'r', { r: at('4.9'), s: LOST }, {}],
  ['both, if s is heard', 'r,s', { r: at('4.9'), s: at('4.8') }, {}],
  ['both, if r lacks commits that the lost s has', 'r,s', { r: at('4.8'), s: LOST }, END_OF_S],
  ['both with strict, although s is lost', 'r,s', { r: at('4.9'), s: LOST }, { commits: 'strict' }],
  ['with off, only those that have sealed', 'r', { r: at('4.9'), s: {} }, OFF],
  ['with off, r even without a seal', 'r,s', { r: {}, s: at('4.9') }, OFF],
  ['with off, both after a switchover', 'r,s', { r: at('4.9'), s: {} }, { ...OFF, ...END_OF_S }],
];

for (const [title, members, hosts, part] of MEMBERS) {
  test(`D4: in sync after an election are ${title}`, (t) => {
    const input = situation(hosts, { inSync: [setOf(['r', 's'], part)] });
    t.is(setsAfterElection('r', input)[0]?.members.join(), members);
  });
}

test("D5: a master's last position counts only if no standby was told to seal", (t) => {
  const endOf = (ended: number, position: string, seal?: number) => {
    const r = having(sealedAt(position, { ended }));
    const { roster, charter } = situation({ r }, { epoch: 4, inSync: [setOf(['r', 's'])] });
    return setsAfterRelease(roster.get('r'), charter, seal)[0]?.end;
  };
  t.deepEqual(endOf(4, '4.9'), { host: 'r', data: '4.9' });
  t.is(endOf(4, '4.9', SEAL), undefined);
  t.is(endOf(3, '4.9'), undefined);
  t.is(endOf(4, ''), undefined);
});

/** Whether an election waits, with the members r and s. */
const WAITS: readonly (readonly [string, boolean, Hosts, Partial<InSyncSet>])[] = [
  ['one member has sealed', false, { r: at('4.9'), s: LOST }, {}],
  ['the only seal is that of a lost host', true, { r: {}, s: { ...at('4.9'), ...LOST } }, {}],
  ['a member has sealed before the first epoch', false, { r: at('0.5'), s: LOST }, {}],
  ['with off, a member has only what a restart has left', true, { r: at('0.5'), s: LOST }, OFF],
  ['with off, all members have only that', false, { r: at('0.5'), s: at('0.4') }, OFF],
  ['with off, all members are empty', true, { r: at('0'), s: at('0') }, OFF],
  ['with off, the other member is empty', false, { r: at('0.5'), s: at('0') }, OFF],
];

for (const [title, waits, hosts, part] of WAITS) {
  test(`D4: an election ${waits ? 'waits' : 'does not wait'} if ${title}`, (t) => {
    const waiting = awaitedSeals(situation(hosts, { inSync: [setOf(['r', 's'], part)] }));
    t.is(waiting?.rule, waits ? 'data-missing' : undefined);
  });
}

test('D9: a host with less than it has reported counts once all members have answered', (t) => {
  const ruleWith = (third: Told) => {
    const hosts = { r: at('4.9'), s: at('4.5'), t: third };
    const input = situation(hosts, { epoch: 4, inSync: [setOf(['r', 's', 't'])] });
    input.roster.durable.add(
      [{ service: 'db', host: 's', epoch: 4, position: '4.8' }],
      input.charter,
    );
    return awaitedSeals(input)?.rule;
  };
  t.is(ruleWith(LOST), 'data-missing');
  t.is(ruleWith(at('0')), undefined);
});

/** The members of a service that has no set in the charter. */
const UNRECORDED: readonly (readonly [string, string | undefined, Hosts])[] = [
  ['only the host with the most data', 'r', { r: at('4.9'), s: at('4.8') }],
  ['a lost host too', 'r,s', { r: at('4.9'), s: LOST }],
  ['no empty host', 'r,t', { r: at('4.9'), s: at('0'), t: LOST }],
  ['no host without the service', 'r,t', { r: at('4.9'), s: {}, t: LOST }],
  ['with off, all hosts with data', 'r,s', { r: having(sealedAt('4.9', OFF)), s: at('4.8') }],
  ['nobody, if all hosts are empty', undefined, { r: at('0'), s: at('0') }],
];

for (const [title, members, hosts] of UNRECORDED) {
  test(`D4: without a recorded set, the members are ${title}`, (t) => {
    const { charter } = withAllSets(situation(hosts, { runners: Object.keys(hosts) }));
    t.is(charter.inSync[0]?.members.join(), members);
  });
}

const ACCEPTING = sealedAt('4.1', { acceptsLoss: true });
const withWiki = (position: string) => having(ACCEPTING, sealedAt(position, {}, 'wiki'));
const wikiAt = (position: string) => having(sealedAt(position, {}, 'wiki'));

/** The settings of `db` on r accept a loss. The members of `wiki` are r, s and t. */
const LOSSES: readonly (readonly [string, boolean, Hosts, Partial<InSyncSet>?])[] = [
  ['it has all of another database', true, { r: withWiki('4.9'), s: wikiAt('4.8') }],
  ['it lacks commits of another database', false, { r: withWiki('4.7'), s: wikiAt('4.8') }],
  ['too few members of another database have sealed', false, { r: withWiki('4.9') }],
  [
    'it has not sealed another database',
    false,
    { r: having(ACCEPTING), s: wikiAt('4.8'), t: wikiAt('4.8') },
  ],
  ['the other database promises nothing', true, { r: withWiki('4.7'), s: wikiAt('4.8') }, OFF],
  ['it is not heard', false, { r: { ...withWiki('4.9'), ...LOST } }, OFF],
];

for (const [title, isAccepted, hosts, part] of LOSSES) {
  test(`D7: a host's settings ${isAccepted ? 'accept' : 'accept no'} loss if ${title}`, (t) => {
    const inSync = [setOf(['x']), setOf(['r', 's', 't'], { service: 'wiki', ...part })];
    const input = situation(hosts, { inSync });
    t.is(acceptedLoss(input, awaitedSeals(input))?.subject, isAccepted ? 'r' : undefined);
    t.is(acceptedLoss(input, undefined), undefined, 'nothing is missing');
  });
}
