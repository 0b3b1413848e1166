// Tests with real daemons that a standby's packages and paths are compared with the master's (K6, K7).
import { toJsonString } from '@bufbuild/protobuf';
import { type Cluster, ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { DIRECTORY, FilesCluster, missingForFiles } from './files-cluster.ts';

const here = skipIfMissing(test, missingForFiles());

const PREPARE = 'mkdir /srv/etc; echo password=hunter2 >/srv/etc/login';
const SETTINGS = `directory: ${DIRECTORY}\nsame: { paths: [/srv/etc, ${DIRECTORY}] }`;

here(
  'K6, K7: the verdict names a difference, and each host knows whether it has served',
  async (t) => {
    t.timeout(300_000);
    const files = await FilesCluster.start({
      settings: SETTINGS,
      prepare: { a: PREPARE, b: PREPARE },
    });
    t.teardown(() => files.close());
    const { cluster } = files;
    const recordOf = ({ runners }: Cluster, host: string) =>
      runners.find(({ name }) => name === host)?.trackRecord;
    const compareNow = async () => {
      const { leader } = await cluster.untilSettled();
      for (const runner of files.holders) await cluster.admin.of(leader).reconfigure({ runner });
    };
    t.like(recordOf(await files.untilReady('a'), 'b'), { serving: false, servedTime: undefined });

    files.type('a', 'touch /srv/etc/site');
    const blocked = await cluster.until('BLOCKED', ({ blocked }) => blocked.length > 0);
    t.regex(
      blocked.blocked.join(),
      /files on b fails the check same-files: it lacks \/srv\/etc\/site, which/,
    );

    files.type('b', 'touch /srv/etc/site; echo password=other >/srv/etc/login');
    await compareNow();
    const warned = await files.untilReady('a');
    t.regex(warned.warnings.join(), /files on b: the content of \/srv\/etc\/login is not the same/);
    t.notRegex(toJsonString(ClusterSchema, warned), /hunter2|password=/);

    await files.switchTo('b');
    await cluster.host('a').stop('runner');
    cluster.host('a').startDaemon('runner');
    const view = await files.untilReady('b');
    t.like(recordOf(view, 'b'), { serving: true });
    t.not(recordOf(view, 'a')?.servedTime, undefined);
  },
);
