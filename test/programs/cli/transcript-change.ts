// The commands in a transcript that change the simulated cluster: time passes, hosts die and return, services break,
// links are cut.
import { parseReportTexts } from '../../../services/runner/src/io/reports/report-texts.ts';
import type { ServedCluster } from './served-cluster.ts';

const UNITS: Readonly<Record<string, number>> = { ms: 1, s: 1_000, min: 60_000 };

type Change = (cluster: ServedCluster, ...words: string[]) => Promise<void> | void;

const CHANGES: readonly (readonly [pattern: RegExp, change: Change])[] = [
  [/^run (\d+) (ms|s|min)$/, (cluster, count, unit) => cluster.run(Number(count) * unitOf(unit))],
  [
    /^until ([a-z]) leads$/,
    (cluster, name) =>
      cluster.runUntil(
        () => cluster.cluster.leaders.some((elector) => elector.name === name),
        `${name} leads`,
      ),
  ],
  [
    /^until nobody leads$/,
    (cluster) => cluster.runUntil(() => cluster.cluster.leaders.length === 0, 'nobody leads'),
  ],
  [
    /^until ([a-z]) is master$/,
    (cluster, name) => cluster.runUntil(() => servesAll(cluster, name), `${name} is master`),
  ],
  [
    /^until ([a-z]) is ([a-z]+)$/,
    (cluster, name, state) =>
      cluster.runUntil(() => stateOf(cluster, name) === state, `${name} is ${state}`),
  ],
  [/^crash ([a-z])$/, (cluster, name) => cluster.host(name).crash()],
  [/^boot ([a-z])$/, (cluster, name) => cluster.host(name).boot()],
  [
    /^pause ([a-z]) for (\d+) s$/,
    async (cluster, name, seconds) => {
      cluster.host(name).suspend(() => {});
      await cluster.run(Number(seconds) * 1_000);
      cluster.host(name).resume();
    },
  ],
  [/^kill elector ([a-z])$/, (cluster, name) => cluster.host(name).elector?.crash()],
  [/^kill runner ([a-z])$/, (cluster, name) => cluster.host(name).runner?.crash()],
  [
    /^break (\S+) of ([a-z])$/,
    (cluster, service, name) => {
      cluster.host(name).runner?.scripts.break(service);
    },
  ],
  [
    // The lines that the functions of koi-service.sh write, with semicolons between them.
    /^status of ([a-z]) reports (.+)$/,
    (cluster, name, lines) => {
      const { health } = parseReportTexts({ health: lines.replaceAll('; ', '\n') }).report;
      const { runner } = cluster.host(name);
      if (runner !== undefined) runner.scripts.speech.inStatus = () => ({ health });
    },
  ],
  [
    /^([a-z]) declines every switchover$/,
    (cluster, name) => {
      const { runner } = cluster.host(name);
      if (runner !== undefined) runner.scripts.speech.clings = true;
    },
  ],
  [
    /^hang ([a-z])$/,
    (cluster, name) => {
      const { runner } = cluster.host(name);
      if (runner !== undefined) runner.scripts.hanging = true;
    },
  ],
  [
    /^behave ([a-z])$/,
    (cluster, name) => {
      const { runner } = cluster.host(name);
      if (runner === undefined) return;
      runner.scripts.hanging = false;
      runner.scripts.behave();
    },
  ],
];

/** Carries out a line. Throws if the line is unknown. */
export async function perform(cluster: ServedCluster, text: string): Promise<void> {
  for (const [pattern, change] of CHANGES) {
    const match = pattern.exec(text);
    if (match === null) continue;
    await change(cluster, ...match.slice(1));
    await cluster.serve();
    return;
  }
  throw new Error(`unknown change of the cluster: ${text}`);
}

function unitOf(unit: string | undefined): number {
  return UNITS[unit ?? ''] ?? 0;
}

function servesAll(cluster: ServedCluster, name: string): boolean {
  const { runner } = cluster.host(name);
  const services = runner?.services.map((service) => service.name) ?? [];
  return runner?.scripts.promotedFully(services) === true && stateOf(cluster, name) === 'master';
}

function stateOf(cluster: ServedCluster, name: string): string | undefined {
  const [leader] = cluster.cluster.leaders;
  return leader?.view()?.runners.find((runner) => runner.name === name)?.state;
}
