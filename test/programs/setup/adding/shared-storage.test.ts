// What `add-service ocf` says about storage that needs a fence, and about DRBD, on hosts in memory.
import { WatchdogState } from '@koi/gen/koi/cluster/v1/runner_pb';
import { DRBD_CHECK } from '@koi/lib/protocol/shared-storage';
import test from 'ava';
import type { HostSketch } from './adding-world.ts';
import { tryAdding } from './memory-adding.ts';

const MOUNT = 'heartbeat/Filesystem parameters=directory=/srv parameters=device=';
const HOOK = { runner: { fence: '/etc/koi/fence' } };

async function warningsOf(words: string, a: HostSketch, b: HostSketch, dryRun = false) {
  const { lines, failure } = await tryAdding({ hosts: { a, b } }, `ocf resource-agent=${words}`, {
    dryRun,
  });
  if (failure !== '') throw new Error(failure);
  return lines.join('\n').match(/warning: .*/g) ?? [];
}

test('add-service refuses a mount while a host has neither a fence hook nor a working watchdog', async (t) => {
  const mount = `${MOUNT}/dev/sdb`;
  await t.throwsAsync(warningsOf(mount, {}, {}, true), {
    message:
      /killing .* cannot release .* on a, b: .*`koi-setup watchdog`, and make sure that demoteGrace/,
  });
  await t.throwsAsync(warningsOf(mount, HOOK, { watchdog: WatchdogState.FAILED }), {
    message: / watchdog on b: /,
  });
  t.deepEqual(await warningsOf(mount, HOOK, { watchdog: WatchdogState.IDLE }), []);
  t.deepEqual(await warningsOf('heartbeat/IPaddr2', {}, {}), []);
});

test('add-service warns once of DRBD, even if only the running service reveals it', async (t) => {
  const reporting = { ...HOOK, warns: DRBD_CHECK };
  for (const [words, isDryRun] of [
    ['linbit/drbd', true],
    [`${MOUNT}/dev/drbd0`, true],
    [`${MOUNT}/dev/drbd0`, false],
    [`${MOUNT}/dev/disk/by-label/shop`, false],
  ] as const) {
    const warnings = await warningsOf(words, reporting, HOOK, isDryRun);
    t.is(warnings.length, 1, words);
    t.regex(`${warnings}`, /koi does not protect the DRBD data/);
  }
});
