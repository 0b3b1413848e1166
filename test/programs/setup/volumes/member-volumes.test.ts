// What `add-host`, `remove-host` and `hand-back` plan for a volume.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { ServiceSchema, ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import { digestOf } from '@koi/lib/settings/setting-digests';
import test from 'ava';
import { prepare as addHost } from '../../../../services/setup/src/commands/add-host.ts';
import { prepare as removeHost } from '../../../../services/setup/src/commands/remove-host.ts';
import type { Executor } from '../../../../services/setup/src/hosts/host-work.ts';
import { chooseDepartures } from '../../../../services/setup/src/leaving/departure-choice.ts';
import { fstabWith } from '../../../../services/setup/src/leaving/volume-release.ts';
import { printed } from '../memory/executor-basics.ts';
import { quietSession } from '../memory/interruptions.ts';
import { executorOn } from '../memory/memory-executor.ts';
import { clusterOf } from '../memory/story-runner.ts';
import { BLANK, EMPTY, labelled } from './memory-volume.ts';

const ID = '7b3f0c52-9d1e-4a68-b0c4-51e2f6a8d937';
const THREE = { voters: 'abc', runners: 'abc', typedOn: 'b' };
const FRESH = { package: 'koi.deb' };
const PLACE = { device: '/dev/vg0/app', directory: '/var/lib/app' };

/** Returns the executor of a cluster with a volume on these hosts. `device`: that of the master. */
function withVolume(hosts: readonly string[], device = labelled(ID, true)): Executor {
  const executor = executorOn(clusterOf({ ...THREE, blank: 'd' }));
  const reported = {
    name: 'drbd',
    data: '1.1',
    state: ServiceState.PROMOTED,
    digests: `agent=${digestOf('drbd')}`,
  };
  const written = { agent: 'drbd', ...PLACE, volume: ID, hosts };
  const answers: Record<string, unknown> = {
    'add-service-step': { agents: [], services: [{ name: 'drbd', group: '', text: '', written }] },
    'volume-step': {
      device,
      directory: EMPTY,
      module: '8.4.11',
      packages: [],
      countsUsage: false,
      ports: [],
      minors: [],
    },
  };
  return {
    ...executor,
    async cluster(host) {
      const view = structuredClone(await executor.cluster(host));
      for (const { services } of view?.runners ?? [])
        services.push(create(ServiceSchema, reported));
      return view;
    },
    async request(request) {
      const answer = answers[request.command[0] ?? ''];
      return answer === undefined ? await executor.request(request) : printed(answer);
    },
  };
}

test('add-host prepares the device only on a host of the volume', async (t) => {
  const planned = async (executor: Executor) =>
    (await addHost(executor, quietSession(), ['d'], FRESH))
      .filter(({ kind, title }) => kind === 'volume' || title.includes('drbd'))
      .map((step) =>
        step.kind === 'volume' ? `${step.body.kind} on ${step.host.name}` : step.title,
      );
  t.deepEqual(await planned(withVolume(['a', 'd'])), [
    'check on d',
    'install on d',
    'mount-point on d',
    'label on d',
  ]);
  await t.throwsAsync(planned(withVolume(['a', 'b'])), { message: /so d cannot run it/ });
  await t.throwsAsync(planned(withVolume(['a', 'd'], BLANK)), {
    message: /never prepares a master's disk/,
  });
});

test('remove-host refuses a working host of a volume', async (t) => {
  await t.throwsAsync(removeHost(withVolume(['a', 'c']), quietSession(), ['c'], {}), {
    message: /one of the two copies/,
  });
});

test('a volume and its application leave together, the volume first', (t) => {
  const services = [
    { name: 'app', agent: 'systemd-unit', isInstalled: true },
    { name: 'disk', agent: 'drbd', isInstalled: true },
  ];
  const reported = services.map(({ name }) => ({ name, state: ServiceState.PROMOTED }));
  const cluster = create(ClusterSchema, {
    master: 'a',
    runners: [{ name: 'a', services: reported }],
  });
  const choose = (...names: string[]) =>
    chooseDepartures({ cluster, hosts: new Map([['a', services]]), names, keepsStandbys: false });
  t.deepEqual(
    choose().departures.map(({ agent }) => agent),
    ['drbd', 'systemd-unit'],
  );
  for (const name of ['app', 'disk'])
    t.throws(() => choose(name), { message: /cannot be handed back without/ });
});

test('fstab gets one line, and keeps the others', (t) => {
  const place = { ...PLACE, directory: '/srv/my app', volume: 'id' };
  const text = fstabWith('/dev/vda / ext4 defaults 0 1', place);
  t.is(text, '/dev/vda / ext4 defaults 0 1\n/dev/vg0/app /srv/my\\040app ext4 defaults 0 2\n');
  t.is(fstabWith(text, place), text);
  t.regex(fstabWith('', { ...place, device: '/dev/sdb' }), /^UUID=id /);
  const rival = '/dev/vdc /srv/my\\040app/ xfs';
  t.throws(() => fstabWith(rival, place), { message: /already has an entry for/ });
});
