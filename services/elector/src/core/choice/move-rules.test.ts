// Tests the first home of a service, and the moments at which it moves (M16).
import type { Report, ServiceReport } from '@koi/lib/protocol/report';
import { reportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import { foundingRole, type Home, type Role } from '../facts/charter.ts';
import { firstHome, type GroupFacts, nextHome } from './move-rules.ts';
import { emptySet } from './sealed-data.ts';

const RUNS = { services: [{ name: 'db', state: 'started', promotable: true } as ServiceReport] };
const WAITS = { services: [], waiting: ['db'] };
const LACKS = { services: [] };
const AT_HOME: Home = { service: 'db', group: 'east', from: 'east', stage: 'settled', number: 1 };
const LEAVING: Home = { ...AT_HOME, group: 'west', stage: 'leaving' };
const inSync = [emptySet('db', ['a'])];

/** A group in which exactly these hosts are heard. */
function group(
  name: string,
  hosts: Record<string, Partial<Report>>,
  role: Partial<Role> = {},
): GroupFacts {
  const heard = Object.keys(hosts);
  const reports = new Map(heard.map((host) => [host, reportOf(1, hosts[host])]));
  const masterReport = reports.get(role.master ?? '');
  return {
    name,
    role: { ...foundingRole(), epoch: 1, runners: heard, ...role },
    reports,
    heard,
    masterReport,
    isMasterInformed: () => masterReport !== undefined,
    isWaitOver: true,
  };
}

test('M16: a first home waits for all masters, and follows the data', (t) => {
  const west = group('west', { b: WAITS });
  t.is(firstHome('db', [group('east', {}, { master: 'a' }), west]), undefined);
  t.is(firstHome('db', [group('east', {}, { inSync }), west])?.group, 'east');
  t.is(firstHome('db', [west])?.group, '');
});

test('M16: a name that two groups have run continues in both, until one has given it up', (t) => {
  const east = group('east', { a: RUNS }, { inSync });
  const silent = group('west', {}, { runners: ['b'], inSync });
  t.is(firstHome('db', [east, group('west', { b: RUNS })])?.stage, 'shared');
  t.is(firstHome('db', [east, silent])?.stage, 'shared');
  const shared: Home = { ...AT_HOME, stage: 'shared' };
  t.is(nextHome(shared, [east, silent]), undefined);
  t.like(nextHome(shared, [east, group('west', { b: LACKS })]), {
    group: 'east',
    stage: 'settled',
  });
});

test('M16: a service follows its master only into a group that can run it', (t) => {
  const east = group('east', { a: LACKS, b: RUNS }, { master: 'a' });
  const west = (master?: string) => group('west', { a: WAITS, b: LACKS }, { master });
  t.is(nextHome(AT_HOME, [east, west()])?.stage, 'leaving');
  t.is(nextHome(AT_HOME, [east, west('a')])?.stage, 'leaving');
  t.is(nextHome(AT_HOME, [east, west('b')]), undefined);
});

test('M16: no master steps down for a database whose hosts in sync are missing', (t) => {
  const east = group('east', { b: LACKS }, { inSync });
  t.is(nextHome(AT_HOME, [east, group('west', { b: WAITS }, { master: 'b' })]), undefined);
});

test('M16: a move waits for a master that the leader may not know, and can be undone', (t) => {
  const east = group('east', { a: LACKS });
  const west = group('west', { a: WAITS }, { master: 'a' });
  t.is(nextHome(LEAVING, [{ ...east, isWaitOver: false }, west]), undefined);
  t.like(nextHome(LEAVING, [east, west]), { group: 'west', stage: 'settled' });
  t.like(nextHome(LEAVING, [east, group('west', { a: LACKS })]), {
    group: 'east',
    stage: 'settled',
  });
});

test('M16: a shared name settles only when one group alone has it, also on its master', (t) => {
  const shared: Home = { ...AT_HOME, stage: 'shared' };
  const east = group('east', { a: RUNS });
  const stopping = { services: RUNS.services.map((one) => ({ ...one, removed: true })) };
  t.is(nextHome(shared, [east, group('west', { b: RUNS })]), undefined);
  t.is(nextHome(shared, [east, group('west', { b: stopping }, { master: 'b' })]), undefined);
});

test('M16: the service of a master that is not heard keeps its group', (t) => {
  const east = { ...group('east', { a: RUNS }, { master: 'a' }), heard: [] };
  t.is(firstHome('db', [east, group('west', { b: WAITS })])?.group, 'east');
});

test('M16: a service does not leave hosts that still have it, unless it follows its master', (t) => {
  const west = group('west', { b: WAITS });
  t.is(nextHome(AT_HOME, [group('east', { a: RUNS }), west]), undefined);
  t.is(nextHome(AT_HOME, [group('east', { a: RUNS }, { inSync }), west]), undefined);
  const values = [{ service: 'db', text: '1', epoch: 1 }];
  const storing = group('east', { a: RUNS, b: LACKS }, { master: 'b', values });
  t.is(nextHome(AT_HOME, [storing, west]), undefined);
});

test('M16: a database settles in its new group only when that has no master', (t) => {
  const east = { ...group('east', { a: LACKS }, { inSync }), isWaitOver: false };
  const arriving: Home = { ...LEAVING, stage: 'arriving' };
  t.is(nextHome(arriving, [east, group('west', { a: WAITS }, { master: 'a' })]), undefined);
  t.is(nextHome(arriving, [east, group('west', { a: WAITS })])?.stage, 'settled');
});
