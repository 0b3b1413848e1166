// A directory that describes a cluster, and the commands that work with it, on hosts in memory.
import { chmodSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import type { CommandRun } from '@koi/lib/terminal/terminal';
import type { ExecutionContext } from 'ava';
import { apply } from '../../../../services/setup/src/applying/apply.ts';
import type { PlanOptions } from '../../../../services/setup/src/applying/inspection.ts';
import { type answerOf, showDiff } from '../../../../services/setup/src/applying/show-diff.ts';
import { type Files, HostDirectory } from '../host-directory.ts';
import { quietSession } from '../memory/interruptions.ts';
import type { MemoryCluster } from '../memory/memory-cluster.ts';
import { executorOn } from '../memory/memory-executor.ts';
import { SERVICES } from '../memory/memory-host.ts';
import { DATABASE, putService, SERVICE_FILES } from '../memory/service-files.ts';
import { clusterOf, type Layout } from '../memory/story-runner.ts';

export const TWO_AND_WITNESS = { voters: 'abc', runners: 'ab' };
export const HOSTS = 'cluster: koi\nhosts: [a, b]\nwitnesses: [c]\n';

/** Returns the text of a service's files. */
export const version = (number: number) => `status: { fall: ${number} }\n`;

export function serviceFiles(services: Readonly<Record<string, string>>): Files {
  const entries = Object.entries(services).flatMap(([name, text]) =>
    SERVICE_FILES.map((file) => [`services/${name}/${file}`, text]),
  );
  return Object.fromEntries(entries);
}

export const DATABASE_FILES = serviceFiles({ [DATABASE]: version(1) });

/** Gives the runners the database as `DATABASE_FILES` describes it. */
export function describeDatabase({ hosts }: MemoryCluster): void {
  for (const host of hosts.filter(({ enabled }) => enabled.has('runner')))
    putService(host, SERVICES, DATABASE, version(1));
}

export function describedCluster(layout: Layout = TWO_AND_WITNESS): MemoryCluster {
  const world = clusterOf(layout);
  describeDatabase(world);
  return world;
}

export class Checkout {
  readonly place: HostDirectory;
  readonly folder: string;
  readonly package: string;

  /** Its files are private, as after a checkout with a umask of 077. */
  constructor(t: ExecutionContext, cluster: string, files: Files = DATABASE_FILES) {
    this.place = new HostDirectory(t);
    this.folder = join(this.place.folder, 'shop');
    this.package = join(this.place.folder, 'koi.deb');
    this.place.write('.', { 'koi.deb': 'the new package' });
    this.write({ 'cluster.yaml': cluster, ...files });
    chmodSync(this.folder, 0o700);
  }

  write(files: Files): void {
    this.place.write('shop', files);
  }

  remove(path: string): void {
    rmSync(join(this.folder, path), { recursive: true });
  }

  apply(world: MemoryCluster, options: PlanOptions = {}, session: CommandRun = quietSession()) {
    return apply(executorOn(world), session, this.folder, { yes: true, ...options });
  }

  async diff(world: MemoryCluster, options: PlanOptions = {}) {
    const lines: string[] = [];
    const session = { ...quietSession(lines), options: { output: 'json' } } as const;
    const code = await showDiff(executorOn(world), session, this.folder, options);
    const answer: ReturnType<typeof answerOf> = JSON.parse(lines.join('\n'));
    return { code, ...answer };
  }

  async page(world: MemoryCluster, options: PlanOptions = {}): Promise<string> {
    const lines: string[] = [];
    await showDiff(executorOn(world), quietSession(lines), this.folder, options);
    return lines.join('\n');
  }
}
