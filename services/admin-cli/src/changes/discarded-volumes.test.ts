// Tests what an accepted loss says about mirrored disks.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { digestOf } from '@koi/lib/settings/setting-digests';
import test from 'ava';
import { describeDiscardedVolumes } from './discarded-volumes.ts';

test('D7: only a volume of DRBD is said to be overwritten, with the time since which it was alone', (t) => {
  const agents = { app: 'drbd', db: 'postgresql' };
  const services = Object.entries(agents).map(([name, agent]) => ({
    name,
    digests: `agent=${digestOf(agent)}`,
  }));
  const replicated = services.map(({ name }) => ({
    service: name,
    text: `${name}: only on a`,
    since: { seconds: 1_700_000_000n },
  }));
  const cluster = create(ClusterSchema, { runners: [{ name: 'b', services }], replicated });
  const said = describeDiscardedVolumes(cluster).join('\n');
  t.regex(said, /^app: only on a \(since 2023-11-1\d [^)]+\)\n.*overwrites its disk/);
  t.notRegex(said, /db:/);
});
