// Tests one host that trusts a hostile elector, with a real runner and a real elector: outdated assignments
// must not start any script, and no message may end a daemon.

import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { setTimeout as delay } from 'node:timers/promises';
import { keepLogs } from '@koi/lib/base/kept-logs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import { clusterFile } from '../cluster/cluster-file.ts';
import { freePorts } from '../cluster/free-port.ts';
import { removeHostCgroups } from '../cluster/host-cgroups.ts';
import { killHostProcesses } from '../cluster/host-processes.ts';
import { scriptsRunIn } from '../cluster/overlap.ts';
import { readPromotionLog } from '../cluster/promotion-log.ts';
import { writeServiceFolder } from '../cluster/service-folder.ts';
import { TestHost } from '../cluster/test-host.ts';
import { makeTestPki } from '../cluster/test-pki.ts';
import { DaemonMemory } from './daemon-memory.ts';
import { HostileTally } from './hostile-tally.ts';
import { ROGUE } from './rogue-answer.ts';
import { RogueElector } from './rogue-elector.ts';
import { withSmallHeap } from './small-heap.ts';

/** The host that trusts the hostile elector. */
const HOST = 'a';

/** The limit of the whole trial, in milliseconds. */
const LASTS_MAX = 150_000;
const LOOK_EVERY = 500;

/** The time until the valid assignment is carried out, and the share of outdated messages after it. */
const SETTLED_AFTER = 6_000;
const STALE = 0.6;

export interface RogueResult {
  readonly tally: HostileTally;
  readonly failure: readonly string[];
  readonly figures: readonly string[];
}

/** Sends this many messages to the daemons of one host. */
export async function rogueTrial(messages: number, seed: number): Promise<RogueResult> {
  const directory = mkdtempSync(join(tmpdir(), 'koi-rogue-'));
  const cluster = basename(directory);
  const tally = new HostileTally();
  const stage = await openStage(directory, cluster);
  const end = performance.now() + LASTS_MAX;
  const { host, log } = stage;
  let offence: string | undefined;
  const wanted = () =>
    tally.messages < messages && performance.now() < end && offence === undefined;
  const rogue = new RogueElector({ pki: stage.pki, cluster, seed, tally, wanted });
  try {
    await rogue.listen(stage.port);
    await withSmallHeap(async () => {
      host.startDaemon('elector');
      host.startDaemon('runner');
    });
    await until(() => rogue.attached > 0, { explain: () => host.tail() });
    const memory = new DaemonMemory(cluster, [HOST]);
    await delay(SETTLED_AFTER);
    const since = Date.now();
    while (wanted()) {
      memory.look();
      for (const daemon of ['elector', 'runner'] as const) {
        if (!host.runs(daemon)) offence ??= `the ${daemon} has ended`;
      }
      rogue.obeyed ||= tally.messages > STALE * messages || performance.now() > end - LASTS_MAX / 3;
      const [script] = rogue.obeyed
        ? []
        : scriptsRunIn(readPromotionLog(readFileSync(log, 'utf8')), HOST, since);
      if (script !== undefined) offence ??= `a stale order has run ${script}`;
      await delay(LOOK_EVERY);
    }
    for (const leak of memory.leaks()) offence ??= leak;
    const figures = memory
      .figures()
      .map(({ daemon, warm, end }) => `${daemon}: ${warm} MiB once warm, ${end} MiB in the end`);
    const failure = offence === undefined ? [] : [`FAILED: ${offence}`, host.tail()];
    return { tally, failure, figures };
  } finally {
    killHostProcesses(cluster);
    rogue.close();
    removeHostCgroups(host.stateDirectory);
    keepLogs(directory);
    rmSync(directory, { recursive: true, force: true });
  }
}

async function openStage(directory: string, cluster: string) {
  const [own = 0, port = 0] = await freePorts(2);
  const home = join(directory, HOST);
  const servicesDirectory = join(home, 'services');
  mkdirSync(servicesDirectory, { recursive: true });
  const log = join(directory, 'promotions.log');
  writeFileSync(log, '');
  writeServiceFolder({
    host: HOST,
    directory: servicesDirectory,
    memory: join(home, 'memory'),
    log,
    webPort: undefined,
  });
  const pki = await makeTestPki(join(directory, 'tls'), cluster, [
    { name: HOST, roles: ['elector', 'runner'] },
    { name: ROGUE, roles: ['elector'] },
  ]);
  const file = join(home, 'koi.yaml');
  writeFileSync(
    file,
    clusterFile({
      http: undefined,
      cluster,
      name: HOST,
      directory: home,
      servicesDirectory,
      electors: [
        { name: HOST, port: own, priority: 1 },
        { name: ROGUE, port, priority: 2 },
      ],
      times: { preset: 'default', status: 500, initialPromotion: 1_000 },
      tls: pki.tlsOf(HOST),
    }),
  );
  const host = new TestHost({
    cluster,
    name: HOST,
    directory: home,
    programs: {},
    electorFile: file,
    runnerFile: file,
    log,
    enter: [],
  });
  mkdirSync(host.stateDirectory, { recursive: true });
  return { pki, host, log, port };
}
