// Tests the self-fence hook as a real process: it gets the reason, has a time limit, and its end is logged.
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { callFence, type FenceHook } from './fence.ts';

interface Stage {
  readonly hook: FenceHook;
  readonly told: string;
  readonly lines: string[];
  readonly log: { warn: (text: string) => void; error: (text: string) => void };
}

function open(t: ExecutionContext, body: string): Stage {
  const directory = mkdtempSync(join(tmpdir(), 'koi-fence-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'hook');
  const told = join(directory, 'told');
  writeFileSync(file, `#!/bin/sh\n${body}\n`, { mode: 0o755 });
  const lines: string[] = [];
  const note = (text: string): void => {
    lines.push(text);
  };
  const environment = { PATH: '/usr/bin:/bin', TOLD: told };
  return { hook: { file, environment }, told, lines, log: { warn: note, error: note } };
}

test('the hook gets the reason, and its end is logged', async (t) => {
  const { hook, told, lines, log } = open(t, 'echo "$KOI_EPOCH $KOI_REASON" >"$TOLD"');
  await callFence(hook, { reason: "db: it's late", epoch: 7 }, log);
  t.is(readFileSync(told, 'utf8'), "7 db: it's late\n");
  t.regex(lines[0] ?? '', /^running the self-fence hook .*: db: it's late/);
  t.regex(lines[1] ?? '', /exited with 0/);
});

test('a failure of the hook is logged', async (t) => {
  const { hook, lines, log } = open(t, 'exit 3');
  await callFence(hook, { reason: 'x', epoch: 7 }, log);
  t.regex(lines[1] ?? '', /exited with 3/);
});

test('a hanging hook is killed with everything that it has started', async (t) => {
  const { hook, told, lines, log } = open(t, 'trap "" TERM; (sleep 2; echo late >"$TOLD") & wait');
  await callFence(hook, { reason: 'x', epoch: 7 }, log, 300);
  t.regex(lines[1] ?? '', /killed after 300 ms/);
  await new Promise((resolve) => setTimeout(resolve, 2_200));
  t.false(existsSync(told));
});

test('a hook that cannot be run, and a missing hook, are logged', async (t) => {
  const { hook, lines, log } = open(t, '');
  await callFence({ ...hook, file: `${hook.file}.gone` }, { reason: 'x', epoch: 7 }, log);
  t.regex(lines[1] ?? '', /cannot be run/);
  await callFence(undefined, { reason: 'why', epoch: 7 }, log);
  t.regex(lines[2] ?? '', /no self-fence hook is configured: why/);
});
