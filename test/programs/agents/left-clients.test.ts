// Tests that a host which goes down resets the connections of its virtual addresses, and that they outlive every other
// end of an address.
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { missingNetwork, TestNetwork } from '../../daemons/cluster/test-network.ts';
import { TrialService } from './trial-service.ts';

const test = skipIfMissing(anyTest.serial, missingNetwork());

const OWN = '192.0.2.1:4';
/** The server has an IPv4 socket on port 4, and one for both families on port 6. */
const VIRTUAL = ['192.0.2.20:4', '192.0.2.20:6', '[2001:db8::20]:6'];
const settings = { interface: 'eth0', addresses: ['192.0.2.20/32', '2001:db8::20/128'] };
const SHUTDOWN = { KOI_STATE: 'stopped', KOI_REASON: 'shutdown' };
const SUCCESSOR = { KOI_MASTER: 'b', KOI_MASTER_ADDRESS: '192.0.2.9' };
const LOST = { KOI_STATE: 'disconnected', KOI_REASON: 'lost-lease' };

const SERVER = `
  my $doors = IO::Select->new(map { IO::Socket::IP->new(LocalAddr => $_, Listen => 9, V6Only => 0) or die $@ } @ARGV);
  say 'ready';
  my @kept; while (my ($door) = $doors->can_read) { push @kept, scalar $door->accept }`;

/** Sends nothing, and prints each connection that ends. */
const CLIENT = `
  my $open = IO::Select->new(map { [IO::Socket::IP->new($_) || die($@), $_] } @ARGV);
  say 'ready';
  while (my ($one) = $open->can_read) { say $one->[1]; $open->remove($one) }`;

/** Drops all but the packets of connections that the host has opened. */
const FIREWALL = `add table inet strict; add chain inet strict input { type filter hook input priority 0; };
  add rule inet strict input meta l4proto tcp ct state != established drop`;

async function connect(t: ExecutionContext) {
  const network = await TestNetwork.open(['a', 'client']);
  const service = new TrialService({ agent: 'virtual-ip', settings, enter: network.enter('a') });
  t.teardown(() => {
    service.run('stop');
    service.remove();
    network.close();
  });
  const start = async (host: string, program: string, places: readonly string[]) => {
    const perl = ['perl', '-MIO::Select', '-MIO::Socket::IP', '-E', `$| = 1; ${program}`];
    const child = network.start(host, ...perl, ...places);
    if (child.stdout === null) throw new Error('perl has no output');
    const lines: string[] = [];
    createInterface({ input: child.stdout }).on('line', (line) => lines.push(line));
    await until(() => lines.shift() === 'ready');
    return { child, lines };
  };
  network.run('client', 'nft', FIREWALL);
  t.is(service.runPromoted('promote').code, 0);
  const { child: server } = await start('a', SERVER, ['0.0.0.0:4', '[::]:6']);
  const { lines: ended } = await start('client', CLIENT, [OWN, ...VIRTUAL]);
  const assertEnded = async (places: readonly string[]) => {
    await until(() => ended.length >= places.length, { explain: () => `${ended}\n${service.log}` });
    t.deepEqual(ended.toSorted(), places);
  };
  return { network, service, server, assertEnded };
}

test('a shutdown resets the clients of the addresses, and no others', async (t) => {
  const { service, assertEnded } = await connect(t);
  t.is(service.runPromoted('demote', SHUTDOWN).code, 0);
  const said = '3 of 3 client connections were reset';
  t.deepEqual(service.run('stop', { ...SHUTDOWN, ...SUCCESSOR }), { code: 0, said });
  await assertEnded(VIRTUAL);
});

test('a shutdown after a lost lease resets the clients of a killed server', async (t) => {
  const { service, server, assertEnded } = await connect(t);
  t.is(service.runPromoted('demote', LOST).code, 0);
  server.kill('SIGKILL');
  await until(() => server.signalCode !== null);
  t.is(service.run('stop', SHUTDOWN).code, 0);
  await assertEnded([OWN, ...VIRTUAL]);
});

for (const state of ['stopped', 'failed']) {
  test(`a host that is ${state} when its lease ends resets its clients`, async (t) => {
    const { service, assertEnded } = await connect(t);
    t.is(service.runPromoted('stop', { ...LOST, KOI_STATE: state, KOI_TIME: '0' }).code, 0);
    await assertEnded(VIRTUAL);
  });
}

test('connections outlive a suspension, a switchover, and a restart in place', async (t) => {
  const { network, service, assertEnded } = await connect(t);
  for (const [action, changes] of [
    ['demote', LOST],
    ['stop', LOST],
    ['demote', { KOI_STATE: 'standby', KOI_REASON: 'planned' }],
    ['stop', { KOI_STATE: 'stopped', KOI_REASON: 'planned', ...SUCCESSOR }],
    ['stop', { KOI_REASON: 'failure' }],
    ['stop', { KOI_REASON: 'planned' }],
  ] as const)
    t.deepEqual(service.runPromoted(action, changes), { code: 0, said: '' });
  // koi has not added this address, so it stays.
  const mistaken = service.with({ addresses: ['192.0.2.1/32'] });
  t.deepEqual(mistaken.run('stop', SHUTDOWN), { code: 0, said: '' });
  await sleep(1_000);
  for (const action of ['status', 'start', 'status'])
    t.is(service.run(action, { KOI_STATE: 'master' }).code, 0);
  t.is(service.runPromoted('promote').code, 0);
  t.is(service.runPromoted('status').code, 90);
  t.is(network.run('client', 'ss', '-Htn').match(/^ESTAB/gm)?.length, 4);
  await assertEnded([]);
});

test('clients that do not answer cannot fail a stop', async (t) => {
  const { network, service } = await connect(t);
  network.unplug('client');
  const said = '0 of 3 client connections were reset';
  t.deepEqual(service.runPromoted('stop', SHUTDOWN), { code: 0, said });
});
