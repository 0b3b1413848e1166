// The plans of `add-service drbd` on hosts in memory.
import assert from 'node:assert/strict';
import test from 'ava';
import type { VolumeFacts } from '../../../../services/setup/src/hosts/volume-request.ts';
import { numbersIn, withoutUsageCount } from '../../../../services/setup/src/volumes/drbd-tools.ts';
import { AddingWorld, type Sketch } from '../adding/adding-world.ts';
import { addService, tryAdding } from '../adding/memory-adding.ts';
import { interruptEverywhere, KILL } from '../memory/interruptions.ts';
import { BLANK, EMPTY, FILLED, labelled, volumeFactsOf } from './memory-volume.ts';

type Facts = Partial<VolumeFacts>;

const LINE = 'drbd device=/dev/vg0/app directory=/var/lib/app';
const ID = '7b3f0c52-9d1e-4a68-b0c4-51e2f6a8d937';
const APP = { '50-app': 'agent: systemd-unit\nunit: app\n' };
const VOLUME = {
  '40-drbd':
    'agent: drbd\ndevice: /dev/vg0/app\ndirectory: /var/lib/app\nhosts: [a, b]\nvolume: ' +
    `${ID}\npassword-file: /etc/koi/drbd.password\n`,
};
const YES = { yes: true };

function pair(a: Facts = {}, b: Facts = {}, services: Record<string, string> = APP): Sketch {
  return {
    hosts: { a: { services, volume: { directory: FILLED, ...a } }, b: { services, volume: b } },
  };
}

const THREE: Sketch = { hosts: { ...pair().hosts, c: { services: APP } } };

function sparing(name: string): Sketch {
  const runner = { differs: ['drbd'] };
  return { hosts: { ...THREE.hosts, [name]: { ...THREE.hosts[name], runner } } };
}

function usedBy(unit: string): Facts {
  return { directory: { ...FILLED, users: [{ pid: 7, name: 'worker', unit }] } };
}

function changesIn({ hosts }: AddingWorld): readonly string[] {
  return hosts.flatMap(({ name, taken }) => [...taken].map((step) => `${step} on ${name}`));
}

const REFUSALS: Readonly<Record<string, readonly [Sketch, string, RegExp]>> = {
  'three hosts without a choice': [THREE, LINE, /only two copies.*hosts=a,b/s],
  'a third copy': [THREE, `${LINE} hosts=a,b,c`, /third copy/],
  'a third host without a copy': [
    THREE,
    `${LINE} hosts=a,b`,
    /c would run drbd.*differs: \[drbd\]/s,
  ],
  'a master without a copy': [sparing('a'), LINE, /master a/],
  'an entry in fstab': [
    pair({}, { fstab: '/dev/vg0/app at /srv' }),
    LINE,
    /on b: \/etc\/fstab has an entry for \/dev\/vg0\/app at \/srv/,
  ],
  'a typed volume': [pair(), `${LINE} volume=${ID}`, /leave out volume=/],
  'a system directory': [
    pair(),
    'drbd device=/dev/vdb directory=/var/lib',
    /is specific to each host/,
  ],
  'the directory of files': [
    pair({}, {}, { '55-files': 'agent: files\ndirectory: /var/lib/app/up\n' }),
    LINE,
    /overlaps/,
  ],
  'the device of another volume': [
    pair({}, {}, VOLUME),
    'drbd device=/dev/vg0/app directory=/srv/x',
    /already uses the device/,
  ],
  'no module': [pair({}, { module: '' }), LINE, /on b: the running kernel has no drbd module/],
  'DRBD 9': [pair({ module: '9.2.8', packages: ['psmisc'] }), LINE, /DRBD 9\.2\.8/],
  'a smaller standby': [
    pair({}, { device: { ...BLANK, bytes: BLANK.bytes - 512 } }),
    LINE,
    /on b: .* less than/,
  ],
  'too many files': [pair({ directory: { ...FILLED, bytes: BLANK.bytes } }), LINE, /too small/],
  'an earlier volume': [
    pair({}, { device: labelled(ID, true) }),
    LINE,
    /on b: .* signature of drbd/,
  ],
  'a process outside koi': [
    pair(usedBy('web.service')),
    LINE,
    /worker \(PID 7, web\.service\).*systemctl stop web/s,
  ],
  'files only on the standby': [
    pair({ directory: EMPTY }, { directory: FILLED }),
    LINE,
    /koi-admin promote HOST/,
  ],
  'a port in use': [
    pair({}, { ports: [7790] }),
    `${LINE} port=7790`,
    /port 7790 is already in use/,
  ],
  'an application that does not wait': [
    pair({}, {}, { app: APP['50-app'] }),
    LINE,
    /would not wait/,
  ],
  maintenance: [{ ...pair(), maintenance: true }, LINE, /in maintenance/],
  'a failover since an interruption': [
    pair(
      {},
      { device: labelled(ID), note: { volume: ID, directory: '/var/lib/app', stage: 'begun' } },
    ),
    LINE,
    /a is now the master and may have newer/,
  ],
  "a master's blank disk": [
    pair({}, { device: labelled(ID, true) }, VOLUME),
    LINE,
    /never prepares a master's disk/,
  ],
};

for (const [title, [sketch, line, message]] of Object.entries(REFUSALS))
  test(`add-service drbd changes nothing with ${title}`, async (t) => {
    const { world, failure } = await tryAdding(sketch, line, YES);
    t.regex(failure, message);
    t.deepEqual(changesIn(world), []);
  });

test('nothing changes in a dry run, or without a confirmation', async (t) => {
  const dry = await tryAdding(pair({ packages: ['psmisc'] }), LINE, { dryRun: true });
  t.regex(dry.said, /koi-admin demote.*"kind":"fill".*koi-admin promote a/s);
  const unasked = await tryAdding(pair({ packages: ['psmisc'] }), LINE);
  t.regex(unasked.failure, /needs --yes.*koi will overwrite \/dev\/vg0\/app on a and b/s);
  t.deepEqual([...changesIn(dry.world), ...changesIn(unasked.world)], []);
});

test('a third host can go without the service, and a second volume gets free numbers', async (t) => {
  const { world, said } = await tryAdding(sparing('c'), LINE, YES);
  t.regex(said, /READY: drbd runs on a, and b can take over/);
  t.deepEqual([...world.host('c').taken], ['reconfigure']);
  const sketch = pair(usedBy('app.service'), { ports: [7789], minors: [1] }, { ...APP, ...VOLUME });
  const second = await tryAdding(sketch, 'drbd device=/dev/vdc directory=/srv/git', YES);
  t.regex(second.said, /40-drbd-git.*port: 7790\n {2}minor: 2.*READY/s);
  t.regex(second.said, /\/dev\/vdc can name another disk after a boot/);
  t.notRegex(said, /can name another disk/);
});

test('the same command prepares a replaced disk, and leaves the master alone', async (t) => {
  const { world, failure } = await tryAdding(
    pair({ device: labelled(ID, true) }, {}, VOLUME),
    LINE,
    YES,
  );
  t.is(failure, '');
  t.deepEqual(changesIn(world), [
    'reconfigure on a',
    'mount-point on b',
    'label on b',
    'reconfigure on b',
  ]);
});

test('an application that is added later starts after the volume', async (t) => {
  const { said } = await tryAdding(
    pair({}, {}, { '70-drbd': VOLUME['40-drbd'] }),
    'systemd-unit unit=app',
    YES,
  );
  t.regex(said, /adds 71-app/);
});

test('add-service drbd continues with the same volume after each interruption', async (t) => {
  const { runs, findings } = await interruptEverywhere<AddingWorld>({
    build: (moments) => new AddingWorld(moments, pair({ packages: ['psmisc'] })),
    type: (world, session) => addService(world, session, LINE, YES),
    faults: [KILL],
    always(world) {
      assert.notEqual(world.masters.get(''), 'b', 'the application has failed over');
      const isMoved = volumeFactsOf(world.host('a')).directory.hasKept;
      const isPlaced = world.hosts.every(({ services }) => services.length === 2);
      assert.ok(!isMoved || isPlaced || world.masters.get('') === '', 'it runs without its files');
    },
    atEnd(world) {
      assert.equal(world.masters.get(''), 'a');
      const volume = String(world.host('a').services[1]?.written['volume']);
      for (const { device, note } of world.hosts.map(volumeFactsOf))
        assert.deepEqual(
          [device.metadata?.label, note],
          [labelled(volume).metadata?.label, undefined],
        );
    },
  });
  t.deepEqual(findings.slice(0, 3), []);
  t.true(runs > 20);
});

test("DRBD's configuration files are understood", (t) => {
  t.is(
    withoutUsageCount('# usage-count ask;\nglobal { usage-count yes; }'),
    '# usage-count ask;\nglobal { usage-count no; }',
  );
  t.is(withoutUsageCount('global {\n}'), 'global {\n\tusage-count no;\n}');
  t.is(withoutUsageCount(withoutUsageCount('')), 'global {\n\tusage-count no;\n}\n');
  const text = 'device /dev/drbd3; device minor 4;\naddress 192.0.2.1:7790;\n# minor 5;';
  t.deepEqual(numbersIn(text), { ports: [7790], minors: [3, 4] });
});
