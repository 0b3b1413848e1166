// Tests that a former master which wakes from a pause does not take its addresses back from a neighbour, and that the
// program which prevents this runs exactly while its host is master.

import { once } from 'node:events';
import { existsSync, mkdirSync, readFileSync, rmdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import anyTest, { type ExecutionContext } from 'ava';
import { missingNetwork, TestNetwork } from '../../daemons/cluster/test-network.ts';
import { TrialService } from './trial-service.ts';

const test = skipIfMissing(anyTest.serial, missingNetwork());

const addresses = ['192.0.2.20', '2001:db8::20'] as const;
const settings = { interface: 'eth0', addresses: ['192.0.2.20/32', '2001:db8::20/128'] };

/** The repeats after a promotion are over by then. */
const REPEATS = 4_500;
/** Well before the announcement that comes every 10 s without a cause. */
const ANSWER_MAX = 4_000;
const NEVER = Number.MAX_SAFE_INTEGER;

/** Prints the hardware address of the sender of each gratuitous ARP and each advertisement to all nodes. */
const LISTENER = String.raw`
  socket my $s, 17, 3, 0x0300 or die $!; $| = 1; print "listens\n";
  while (defined recv $s, my $frame, 128, 0) {
    my ($from, $kind, $sender, $target, $type) = unpack 'x6 a6 n x14 a4 x6 a4 x12 C', pack 'a128', $frame;
    my $is_announcement = $kind == 0x0806 ? $sender eq $target : $frame =~ /^\x33\x33/ && $type == 136;
    print join(':', unpack '(H2)6', $from), "\n" if $is_announcement;
  }`;

/** The agent on a host that has the lease of an epoch. */
class Master {
  readonly service: TrialService;
  readonly #epoch: number;

  constructor(t: ExecutionContext, enter: readonly string[], epoch: number, device = 'eth0') {
    const own = { ...settings, interface: device };
    this.service = new TrialService({ agent: 'virtual-ip', settings: own, enter });
    this.#epoch = epoch;
    this.endLeaseAt(NEVER);
    t.teardown(() => {
      if (this.announces) process.kill(this.announcer, 'SIGKILL');
      this.service.remove();
    });
  }

  get announcer(): number {
    const file = `${this.service.memory}.announcer`;
    return Number.parseInt(existsSync(file) ? readFileSync(file, 'utf8') : '', 10);
  }

  get announces(): boolean {
    return isRunning(this.announcer);
  }

  endLeaseAt(uptime: number): void {
    writeFileSync(join(this.service.folder, 'lease'), `${this.#epoch} ${uptime} 0\n`);
  }

  run(action: string) {
    const lease = { KOI_LEASE: this.service.folder, KOI_EPOCH: `${this.#epoch}` };
    return this.service.runPromoted(action, lease);
  }
}

/** A process that has ended has no input, even if nobody has collected it. */
function isRunning(id: number): boolean {
  return existsSync(`/proc/${id}/fd/0`);
}

async function openNetwork(t: ExecutionContext) {
  const network = await TestNetwork.open(['a', 'b', 'client']);
  t.teardown(() => network.close());
  const { stdout } = network.start('client', 'perl', '-e', LISTENER);
  if (stdout === null) throw new Error('the listener has no output');
  const lines = createInterface({ input: stdout });
  await once(lines, 'line');
  const senders: string[] = [];
  lines.on('line', (line) => senders.push(line));
  const macs = { a: network.macOf('a'), b: network.macOf('b') };
  const announcementsOf = (host: 'a' | 'b') => senders.filter((one) => one === macs[host]).length;
  const follows = (host: 'a' | 'b') =>
    addresses.every((address) => network.neighbour('client', address) === macs[host]);
  /** The client gets this entry as if from a frame that no other host has seen. */
  const mislead = () => {
    const entry = ['lladdr', macs.a, 'dev', 'eth0', 'nud', 'reachable'];
    for (const address of addresses)
      network.run('client', 'ip', 'neigh', 'replace', address, ...entry);
  };
  return { network, announcementsOf, follows, mislead };
}

/** a is paused with repeats still to come, and b takes over. Then a's kernel wakes, but not its announcer. */
async function takeOver(t: ExecutionContext) {
  const site = await openNetwork(t);
  const { network } = site;
  const [old, next] = [new Master(t, network.enter('a'), 1), new Master(t, network.enter('b'), 2)];
  network.unplug('a');
  t.is(old.run('promote').code, 0);
  if (old.announces) process.kill(old.announcer, 'SIGSTOP');
  t.is(next.run('promote').code, 0);
  await sleep(REPEATS);
  network.plug('a');
  return { ...site, old, next };
}

/** Sends a datagram, for which the host has to search its neighbour. */
function send(network: TestNetwork, host: string, from: string, to: string): void {
  const program =
    'IO::Socket::IP->new(Proto => "udp", LocalHost => shift, PeerHost => shift, PeerPort => 9)->send(1)';
  network.run(host, 'ip', 'neigh', 'flush', 'dev', 'eth0');
  network.run(host, 'perl', '-MIO::Socket::IP', '-e', program, from, to);
}

test('the master has the last word against a woken kernel, whose koi still sleeps', async (t) => {
  const { network, follows, mislead, announcementsOf, next } = await takeOver(t);
  // The client searches for the addresses, and both hosts answer. IPv4 is announced by two frames.
  const before = announcementsOf('b');
  send(network, 'client', '192.0.2.3', addresses[0]);
  send(network, 'client', '2001:db8::3', addresses[1]);
  await until(() => announcementsOf('b') >= before + 3, {
    what: 'b announces both',
    limit: ANSWER_MAX,
  });
  // The woken host searches for the client.
  mislead();
  send(network, 'a', addresses[0], '192.0.2.3');
  send(network, 'a', addresses[1], '2001:db8::3');
  await until(() => follows('b'), { what: 'the client follows b', limit: ANSWER_MAX });
  for (const address of addresses) {
    const line = `${address} is also used by ${network.macOf('a')}`;
    await until(() => next.service.log.includes(line), { what: line });
  }
});

test('a woken announcer whose clock stood still yields to the later master', async (t) => {
  const { network, follows, mislead, announcementsOf, old } = await takeOver(t);
  mislead();
  process.kill(old.announcer, 'SIGCONT');
  await until(() => follows('b'), { what: 'the client follows b', limit: ANSWER_MAX });
  // On a busy machine b's first answer can come too late to prevent one announcement.
  await sleep(500);
  const before = announcementsOf('a');
  send(network, 'b', addresses[0], '192.0.2.3');
  send(network, 'b', addresses[1], '2001:db8::3');
  await sleep(1_500);
  t.is(announcementsOf('a'), before);
  t.true(follows('b'));
});

test('nothing is announced without a lease, or for an address that was removed by hand', async (t) => {
  const { network, announcementsOf } = await openNetwork(t);
  const [late, emptied] = [
    new Master(t, network.enter('a'), 1),
    new Master(t, network.enter('b'), 2),
  ];
  for (const host of ['a', 'b']) network.unplug(host);
  for (const master of [late, emptied]) t.is(master.run('promote').code, 0);
  late.endLeaseAt(1);
  network.run('b', 'ip', 'address', 'flush', 'dev', 'eth0');
  // Each is alone with the client, so that no claim silences it.
  await sleep(200);
  for (const host of ['a', 'b'] as const) {
    network.plug(host);
    send(network, 'client', '192.0.2.3', addresses[0]);
    await sleep(1_000);
    t.is(announcementsOf(host), 0, host);
    network.unplug(host);
  }
});

test('a promotion whose lease has ended meanwhile adds no address', async (t) => {
  const { network } = await openNetwork(t);
  const master = new Master(t, network.enter('a'), 1);
  master.endLeaseAt(1);
  t.deepEqual(master.run('promote'), { code: 1, said: 'the lease has expired' });
  t.notRegex(network.run('a', 'ip', 'address'), /192\.0\.2\.20/);
});

test('a status keeps one announcer running, and a demotion ends it', async (t) => {
  const { network } = await openNetwork(t);
  const master = new Master(t, network.enter('a'), 1);
  t.is(master.run('promote').code, 0);
  const first = master.announcer;
  t.deepEqual(master.run('status'), { code: 90, said: '' });
  t.is(master.announcer, first);
  process.kill(first, 'SIGKILL');
  await until(() => !isRunning(first));
  t.deepEqual(master.run('status'), { code: 90, said: '' });
  const second = master.announcer;
  t.true(isRunning(second));
  t.deepEqual(
    network.changes.filter(({ address, present }) => !present && address === addresses[0]),
    [],
  );
  t.is(master.run('demote').code, 0);
  await until(() => !isRunning(second), { what: 'the demotion ends it', limit: ANSWER_MAX });
});

test('an announcer that cannot be recorded, as with a full /run, does not stay', async (t) => {
  const { network } = await openNetwork(t);
  const master = new Master(t, network.enter('a'), 1);
  const file = `${master.service.memory}.announcer`;
  mkdirSync(file);
  t.regex(master.run('promote').said, /to the neighbours: .* cannot be written/);
  t.is(master.run('status').code, 90);
  rmdirSync(file);
  await until(() => network.processesOf('a').length === 0);
});

test('on lo nobody is asked or informed', async (t) => {
  const { network } = await openNetwork(t);
  const master = new Master(t, network.enter('a'), 1, 'lo');
  t.deepEqual(master.run('promote'), { code: 0, said: '' });
  t.deepEqual(master.run('status'), { code: 90, said: '' });
  t.false(master.announces);
});

test('nor on an Ethernet interface without ARP, such as a dummy', async (t) => {
  const { network } = await openNetwork(t);
  network.run('b', 'ip', 'address', 'add', settings.addresses[0] ?? '', 'dev', 'eth0');
  network.run('a', 'ip', 'link', 'set', 'eth0', 'arp', 'off');
  const master = new Master(t, network.enter('a'), 1);
  t.deepEqual(master.run('promote'), { code: 0, said: '' });
  t.false(master.announces);
});
