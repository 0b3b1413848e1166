// Tests what the agent `virtual-ip` reports about a real BIRD with each fault, on a standby and on the master.

import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { ON_MASTER, type Settings, TrialService } from '../../programs/agents/trial-service.ts';
import { ADDRESSES, missingBird, ROUTER, RoutedSite } from './routed-site.ts';

const test = skipIfMissing(anyTest.serial, missingBird());

let site: RoutedSite;
let service: TrialService;

anyTest.before('start', async () => {
  site = await RoutedSite.open(['a']);
  const settings = {
    interface: 'lo',
    addresses: ADDRESSES,
    'bgp-sessions': ['uplink4', 'uplink6'],
    'bird-socket': site.socketOf('a'),
  };
  service = new TrialService({ agent: 'virtual-ip', settings, enter: site.network.enter('a') });
});

anyTest.after.always('remove', () => {
  service?.remove();
  site?.close();
});

/** The exit code of a status, and its checks. */
function status(changes: Readonly<Record<string, string>> = {}, settings: Settings = {}): string {
  const file = join(service.tell, 'health');
  writeFileSync(file, '');
  const { code, said } = service.with(settings).run('status', changes);
  return `${code} ${readFileSync(file, 'utf8').trim()}${said}`;
}

/** Returns the first status that matches. */
async function untilStatus(expected: RegExp, changes?: Readonly<Record<string, string>>) {
  let last = '';
  const matches = () => {
    last = status(changes);
    return expected.test(last);
  };
  await site.until(`${expected}`, matches).catch((cause) => {
    throw new Error(`the last status was ${last}`, { cause });
  });
  return last;
}

const PASSES = /^0 check serves-same-clients passed 0$/;

test('a standby names each mistake in its settings', async (t) => {
  await untilStatus(PASSES);
  for (const [settings, expected] of [
    [{ addresses: '2001:DB8:1:0::10/128', 'bgp-sessions': 'uplink6' }, PASSES],
    [
      { 'bgp-sessions': ['uplink4', 'uplink6', 'spare'] },
      /warning 0 BIRD has no BGP protocol spare$/,
    ],
    [
      { 'bgp-sessions': 'uplink4' },
      /failed 0 2001:\S+ cannot be announced: uplink4 has no channel ipv6/,
    ],
    [{ 'bgp-sessions': 'device1' }, /failed .* BIRD has no BGP protocol device1/],
    [{ 'bgp-sessions': 'up link' }, /failed 0 "up link" is not a valid BIRD protocol name/],
    [{ addresses: '198.51.100.11/32' }, /failed .* it is not in KOI_IPV4/],
    [
      { addresses: '198.51.100.10/24' },
      /failed .* whole network: write 198\.51\.100\.10\/32\nprevents \S+ some-clients$/,
    ],
    [{ 'bird-socket': site.socketOf('nobody') }, /^0 .* failed 0 BIRD is not reachable on /],
    [{ 'bgp-sessions': [] }, /^0 $/],
  ] as const)
    t.regex(status({}, settings), expected);
});

test("a standby names each mistake in BIRD's configuration", async (t) => {
  for (const [old, changed, expected] of [
    ['export where net ~ KOI_IPV6', 'export none', /failed .* uplink6 has "export none" for ipv6/],
    ['direct { ipv4; ipv6;', 'direct { ipv4;', /failed .* no running direct protocol for ipv6/],
    ['direct {', 'direct { disabled;', /failed .* no running direct protocol for ipv4/],
    ['KOI_IPV4', 'MINE', PASSES],
  ] as const) {
    site.configure('a', (text) => text.replaceAll(old, changed));
    t.regex(await untilStatus(expected), /^0 /, 'only the check fails, not the standby');
  }
  site.configure('a');
});

test('a standby notices a session that the router has ended', async (t) => {
  site.birdc(ROUTER, 'disable a6');
  const isDown = /^0 .* failed 0 2001:\S+ cannot be announced: uplink6 is down \(\w+, .+\)/;
  t.notRegex(await untilStatus(isDown), /uplink4/, 'the other session is not blamed');
  site.birdc(ROUTER, 'enable a6');
  await untilStatus(PASSES);
});

test('a master whose route is not exported says so, and stays', async (t) => {
  const changes = { ...ON_MASTER, KOI_HEALTHY_STANDBYS: 'b' };
  t.deepEqual(service.runPromoted('promote'), { code: 0, said: '' });
  await untilStatus(/^90 check bgp passed 0$/, changes);
  site.configure('a', (text) => text.replace('interface "lo"', 'interface "dummy0"'));
  await untilStatus(/^90 check bgp failed 0 BIRD does not export 198\S+ to uplink4: /, changes);
  // As if that had been so since the boot.
  writeFileSync(`${service.memory}.bgp`, '0\n');
  t.regex(status(changes), /^90 check bgp failed/);
  site.configure('a');
});

test('a mistake in changed settings does not cost the master its role', async (t) => {
  // The standbys pass their check, since they still have the previous settings.
  const changes = { ...ON_MASTER, KOI_HEALTHY_STANDBYS: 'b' };
  await untilStatus(/^90 check bgp passed 0$/, changes);
  for (const settings of [
    { 'bgp-sessions': 'uplnk4' },
    { 'bird-socket': site.socketOf('nobody') },
    { addresses: [...ADDRESSES, '198.51.100.11/32'] },
  ]) {
    writeFileSync(`${service.memory}.bgp`, '0\n');
    t.regex(status(changes, settings), /^90 check bgp failed /);
  }
  await untilStatus(/^90 check bgp passed 0$/, changes);
});

test('a master whose BIRD hangs fails only if a standby has been healthy for a while', async (t) => {
  const changes = { ...ON_MASTER, KOI_HEALTHY_STANDBYS: 'b' };
  site.signalBird('a', 'SIGSTOP');
  t.regex(status(changes), /^90 check bgp failed 0 BIRD did not respond on \S+ within 2 s/);
  await site.killBird('a');
  writeFileSync(`${service.memory}.bgp`, '0\n');
  t.regex(status(changes), /^1 .* is giving up the master role, because the check passes on b$/s);
  t.regex(status(ON_MASTER), /^90 check bgp failed 0 BIRD is not reachable/);
  t.regex(status(changes), /^90 /, 'the time starts again');
  // A host that is promoted with this fault hands over as well.
  for (const action of ['demote', 'promote']) t.is(service.runPromoted(action).code, 0);
  writeFileSync(`${service.memory}.bgp`, '0\n');
  t.regex(status(changes), /^1 .* is giving up the master role/s);
});

test("a BIRD that starts on the master does not take the master's address as its ID", async (t) => {
  await site.killBird('a');
  site.network.run('a', 'ip', 'address', 'add', '10.0.0.10/32', 'dev', 'lo');
  site.startBird('a');
  await site.until('BIRD answers', () => /Router ID/.test(site.birdc('a', 'show status')));
  t.regex(site.birdc('a', 'show status'), /Router ID is 192\.0\.2\.1\n/);
});
