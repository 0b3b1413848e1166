// Tests that a fence hook counts only while it can be run. Otherwise it would silence the warning of a mount.
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import { TestCluster } from '../cluster/test-cluster.ts';

test('a runner reports a fence hook only if it can be run', async (t) => {
  const options = { hosts: ['a'], web: false, runners: false, times: { status: 500 } };
  const cluster = await TestCluster.start(options);
  t.teardown(() => cluster.close());
  const host = cluster.host('a');
  const fence = join(dirname(host.runnerFile), 'fence');
  const config = JSON.parse(readFileSync(host.runnerFile, 'utf8'));
  writeFileSync(fence, '#!/bin/sh\n', { mode: 0o644 });
  writeFileSync(
    host.runnerFile,
    JSON.stringify({ ...config, runner: { ...config.runner, fence } }),
  );
  host.start();
  t.like((await cluster.untilSettled()).runners, [{ fenceHook: false }]);
  chmodSync(fence, 0o755);
  await cluster.until('the hook counts', ({ runners }) => runners[0]?.fenceHook === true);
});
