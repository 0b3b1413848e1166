// The watcher: a process on each host that ends the pause of a major upgrade if the command is killed, or no longer
// reaches this host. watcher-duty.ts decides what it does.
import { execFile, spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import {
  closeSync,
  existsSync,
  openSync,
  readFileSync,
  rmSync,
  statSync,
  writeFileSync,
} from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { fromJsonString } from '@bufbuild/protobuf';
import { GetClusterResponseSchema } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { RunnerState } from '@koi/gen/koi/cluster/v1/runner_pb';
import type { Duration } from '@koi/lib/base/time';
import type { Config } from '@koi/lib/config/config';
import {
  numberAndStageOf,
  ONE_AT_A_TIME,
  pulseFileOf,
  type StepRequest,
  type Watch,
} from '@koi/lib/services/major-upgrade';
import { orderWords } from './admin-orders.ts';
import { storedUpgrade } from './postgresql-service.ts';
import { dutyOf, SILENCE_MAX, type WatchedGroup } from './watcher-duty.ts';

const LOG = '/run/koi-upgrade.log';

const POLL_EVERY: Duration = 1_000;

/**
 * Starts this host's watcher, the background process that restores a primary if the upgrade command falls silent. It
 * replaces an earlier watcher, and gets a session of its own, so it outlives the command and its login.
 */
export async function startWatcher(watch: Watch, { name }: Config): Promise<void> {
  const request: StepRequest = { step: 'watch', watch, token: randomUUID() };
  writeFileSync(pulseFileOf(watch, name), request.token ?? '');
  const log = openSync(LOG, 'a', 0o600);
  const watcher = spawn(
    process.execPath,
    [process.argv[1] ?? '', 'upgrade-step', JSON.stringify(request)],
    {
      detached: true,
      cwd: '/',
      stdio: ['ignore', log, log],
    },
  );
  await once(watcher, 'spawn').finally(() => closeSync(log));
  watcher.unref();
}

function runWords([program = '', ...words]: readonly string[]) {
  return new Promise<{ readonly failure: string | undefined; readonly out: string }>((resolve) => {
    execFile(program, words, { maxBuffer: 2 ** 26 }, (error, out, errors) =>
      resolve({ failure: error ? errors.trim() || error.message : undefined, out }),
    );
  });
}

/**
 * Asks the cluster for the state of the database's group. Undefined if there is no answer, no leader or no such group.
 */
async function askGroup({ group: name }: Watch): Promise<WatchedGroup | undefined> {
  const { out } = await runWords(['koi-admin', 'get-cluster', '-o', 'json']);
  if (!out.startsWith('{')) return undefined;
  const { cluster } = fromJsonString(GetClusterResponseSchema, out, { ignoreUnknownFields: true });
  const group = name === '' ? cluster : cluster?.groups.find((one) => one.name === name);
  if (group === undefined || cluster?.leader === '') return undefined;
  const { epoch, manual, master, runners } = group;
  const heard = runners.filter(({ state }) => state !== RunnerState.DISCONNECTED);
  return { epoch: `${epoch}`, manual, master, heard: heard.map((one) => one.name) };
}

function orderOf(
  kind: 'elect' | 'promote',
  { candidate, acceptsLoss, group }: Watch,
): readonly string[] {
  return orderWords(
    kind === 'elect'
      ? { kind, group }
      : { kind: 'force-promote', name: candidate, acceptsLoss, group },
  );
}

/**
 * Runs the watcher's loop: if the upgrade command stops touching the pulse file, takes the steps that give the database
 * a primary again. Ends when nothing is left to do, or when that file no longer has this watcher's `token`. `say` gets
 * each line for the log.
 */
export async function watchUpgrade(
  watch: Watch,
  token: string,
  { name: host, electors }: Config,
  say: (line: string) => void,
): Promise<void> {
  const file = pulseFileOf(watch, host);
  const isNewest = () => existsSync(file) && readFileSync(file, 'utf8') === token;
  const act = async (what: string, words: readonly string[]) => {
    const { failure } = await runWords(words);
    say(
      `${new Date().toISOString()} ${host}: koi-setup has stopped responding. ${what}: ${failure ?? 'done'}`,
    );
    return failure === undefined;
  };
  const votes = electors.some(({ name }) => name === host);
  // Only a change of the file's time counts, since the wall clock may jump.
  let pulse = { time: 0, at: performance.now() };
  let taken: string | undefined;
  for (; isNewest(); await sleep(POLL_EVERY)) {
    const time = statSync(file).mtimeMs;
    if (time !== pulse.time) pulse = { time, at: performance.now() };
    const silentFor = performance.now() - pulse.at;
    if (silentFor < SILENCE_MAX) continue;
    const group = votes ? await askGroup(watch) : undefined;
    if (!isNewest()) return;
    const duty = dutyOf(watch, { host, votes, silentFor, stored: storedUpgrade(), taken, group });
    if (duty.kind === 'end') return rmSync(file);
    if (duty.kind === 'elect' || duty.kind === 'promote')
      await act(duty.kind, orderOf(duty.kind, watch));
    if (duty.kind !== 'step') continue;
    const { request } = duty;
    const step = [...ONE_AT_A_TIME, 'koi-setup', 'upgrade-step', JSON.stringify(request)];
    if (!(await act(request.step, step))) continue;
    taken = numberAndStageOf(request.upgrade);
    await act('reconfigure', ['koi-admin', 'reconfigure', '--daemon', 'runner']);
  }
}
