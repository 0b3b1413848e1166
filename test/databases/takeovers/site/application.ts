// An application under the agent `command`, with the keys and the priority that `add-service` gives it next to a
// database. Its program only records its start, and sleeps.
import { mkdirSync, readFileSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { ServiceState } from '@koi/gen/koi/cluster/v1/service_pb';
import type { Duration } from '@koi/lib/base/time';
import { RUNNING_CHECK } from '@koi/lib/protocol/report';
import { hostProcesses, signalProcess } from '../../../daemons/cluster/host-processes.ts';
import type { TestCluster } from '../../../daemons/cluster/test-cluster.ts';

export const APPLICATION = 'shop';
export const QUICK_RESTARTS = 3;

/** This version exits at its start. */
export const BROKEN = 'broken';

interface Start {
  readonly id: number;
  readonly version: string;
  /** On the wall clock. */
  readonly at: number;
}

/** The program is outside the service's directory, so koi does not notice a deployment by itself. */
function programNextTo(services: string): string {
  return join(services, '..', APPLICATION);
}

export function install(services: string, version: string): void {
  const program = programNextTo(services);
  const work = version === BROKEN ? 'exit 1' : 'exec sleep infinity';
  const text = `#!/bin/sh\necho "$$ ${version} $(date +%s%3N)" >>"$0.starts"\n${work}\n`;
  writeFileSync(`${program}.new`, text, { mode: 0o755 });
  renameSync(`${program}.new`, program);
}

export function addApplication(_host: string, services: string): void {
  const program = programNextTo(services);
  const folder = join(services, `70-${APPLICATION}`);
  const failed = { restarts: QUICK_RESTARTS, failover: false };
  const content = { agent: 'command', command: [program], failed, status: { every: '1s' } };
  install(services, 'first');
  writeFileSync(`${program}.starts`, '');
  mkdirSync(folder);
  writeFileSync(join(folder, 'koi-service.yaml'), JSON.stringify(content));
}

export function startsOn(koi: TestCluster, host: string): readonly Start[] {
  const text = readFileSync(`${programNextTo(koi.servicesOf(host))}.starts`, 'utf8');
  return [...text.matchAll(/(\d+) (\S+) (\d+)\n/g)].map(([, id, version = '', at]) => ({
    id: Number(id),
    version,
    at: Number(at),
  }));
}

/** Waits until the program's last start on a host is as wanted, and its process lives. */
export function untilRuns(
  koi: TestCluster,
  host: string,
  isWanted: (start: Start) => boolean = () => true,
): Promise<Start> {
  return koi.untilTrue(`${APPLICATION} runs on ${host}, and ${isWanted}`, () => {
    const last = startsOn(koi, host).at(-1);
    return last && isWanted(last) && hostProcesses(koi.name, host).includes(last.id) && last;
  });
}

function reportOn({ runners }: Cluster, host: string) {
  return runners
    .find(({ name }) => name === host)
    ?.services.find(({ name }) => name === APPLICATION);
}

/** Waits until koi calls the application promoted, and no longer down. */
export async function untilSteady(koi: TestCluster, host: string): Promise<void> {
  await koi.until(`${APPLICATION} runs steadily on ${host}`, (view) => {
    const { state, checks = [] } = reportOn(view, host) ?? {};
    return state === ServiceState.PROMOTED && !checks.some(({ name }) => name === RUNNING_CHECK);
  });
}

/** Kills the program, and waits until the leader knows of its restart. Returns how long no program has run. */
export async function crash(koi: TestCluster, host: string): Promise<Duration> {
  const restartsIn = (view: Cluster) => reportOn(view, host)?.restarts ?? 0n;
  const before = restartsIn(await koi.until('an elector leads', () => true));
  const old = await untilRuns(koi, host);
  const killedAt = Date.now();
  signalProcess(old.id, 'SIGKILL');
  const { at } = await untilRuns(koi, host, ({ id }) => id !== old.id);
  await koi.until('the restart is counted', (view) => restartsIn(view) > before);
  return at - killedAt;
}
