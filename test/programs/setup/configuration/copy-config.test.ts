// The plan of copy-config on hosts in memory, whose configuration is one word.
import { create } from '@bufbuild/protobuf';
import {
  CheckResult,
  CheckSchema,
  Prevents,
  type Service,
  ServiceState,
} from '@koi/gen/koi/cluster/v1/service_pb';
import test from 'ava';
import { showStatus } from '../../../../services/setup/src/commands/show-status.ts';
import { copyConfigOn } from '../../../../services/setup/src/configuration/copy-config.ts';
import type { Request } from '../../../../services/setup/src/hosts/host-request.ts';
import type { Host, ShellResult } from '../../../../services/setup/src/hosts/shell-host.ts';
import { failed, printed } from '../memory/executor-basics.ts';
import { quietSession } from '../memory/interruptions.ts';
import { executorOn } from '../memory/memory-executor.ts';
import { DATABASE } from '../memory/service-files.ts';
import { clusterOf, lose } from '../memory/story-runner.ts';

class Hosts {
  readonly world = clusterOf({ voters: 'abc', runners: 'abc', typedOn: 'b' });
  readonly files = new Map(Object.entries({ a: 'new', b: 'old', c: 'old' }));
  readonly loaded = new Map<string, string | undefined>();
  /** The steps that have changed something. */
  readonly effects: string[] = [];
  printed = '';
  /** The host whose server refuses the new files. */
  refusing = '';
  /** Whether there is also a service with the key `same`, whose tree is too large. */
  hasLargeTree = false;
  /** What the database on a reports besides the usual. */
  primary: Partial<Service> = {};
  /** ssh is lost after so many effects. */
  effectsMax = Number.POSITIVE_INFINITY;

  /** `answer`: types the confirmation. Without it there is no terminal. */
  type(
    options: { yes?: boolean; dryRun?: boolean },
    answer?: () => string,
    ...args: readonly string[]
  ) {
    const print = (text: string | Uint8Array) => {
      this.printed += text;
    };
    const terminal = {
      ...quietSession().terminal,
      out: print,
      err: print,
      ask: answer && (async () => answer()),
    };
    const usual = executorOn(this.world);
    const executor = {
      ...usual,
      cluster: async (host: Host) => {
        const cluster = await usual.cluster(host);
        if (cluster === undefined) return cluster;
        const runners = cluster.runners.map((runner) => {
          const changes = runner.name === 'a' ? this.primary : {};
          const services = runner.services.map((one) => ({ ...one, ...changes }));
          const web = services.map((one) => ({ ...one, name: 'web', digests: 'same=1' }));
          return { ...runner, services: [...services, ...web.slice(0, this.hasLargeTree ? 1 : 0)] };
        });
        return { ...cluster, runners };
      },
      request: async (request: Request) => this.#run(request),
      pipe: async (_from: Request, to: Request) => this.#run(to),
    };
    return copyConfigOn(executor)({ terminal, options: { output: 'text' } }, args, options);
  }

  /** Returns the warnings of `koi-setup status`. */
  async warnings(): Promise<string> {
    const lines: unknown[] = [];
    const session = quietSession();
    const terminal = { ...session.terminal, err: (text: unknown) => void lines.push(text) };
    await showStatus(executorOn(this.world), { ...session, terminal }, {});
    return lines.join('');
  }

  #run({ host, command: [kind], body }: Request): ShellResult {
    const { name } = host;
    if (kind === 'list-config') return printed([DATABASE]);
    if (kind === 'installation-step')
      return Object(body).kind === 'scopes'
        ? printed([{ service: 'web', scope: { packages: [], paths: ['/opt/web'], skipped: [] } }])
        : { ...failed(), errors: '/opt/web is too large to compare' };
    if (kind === 'compare-config') {
      const differences = this.files.get(name) === 'new' ? [] : [{ path: '/f', lines: ['+ new'] }];
      const obstacles = name === this.refusing ? ['a library is missing'] : [];
      return printed({ differences, obstacles });
    }
    if (this.effects.length >= this.effectsMax) return failed();
    if (kind === 'reload-config') this.loaded.set(name, this.files.get(name));
    else this.files.set(name, 'new');
    this.effects.push(`${kind} ${name}`);
    return printed();
  }
}

const EFFECTS = [
  'take-config b',
  'reload-config b',
  'take-config c',
  'reload-config c',
  'reload-config a',
];

test('copy-config shows the difference, asks, and reloads the primary last', async (t) => {
  const hosts = new Hosts();
  await hosts.type({}, () => {
    t.regex(hosts.printed, /^db on b, from a: \/f\n {2}\+ new\n/);
    return 'copy';
  });
  t.deepEqual(hosts.effects, EFFECTS);
});

test('copy-config changes nothing unasked, in a dry run, or if any server refuses', async (t) => {
  const hosts = new Hosts();
  await t.throwsAsync(hosts.type({}), { message: /needs --yes/ });
  await t.throwsAsync(
    hosts.type({}, () => 'no'),
    { message: /not confirmed/ },
  );
  await t.throwsAsync(hosts.type({}, undefined, 'web'), {
    message: /there is no service named web/,
  });
  await hosts.type({ dryRun: true });
  for (const name of 'ac') {
    hosts.refusing = name;
    await t.throwsAsync(hosts.type({ yes: true }), { message: `${name}: a library is missing` });
  }
  t.deepEqual(hosts.effects, []);
});

test('copy-config is named by status after an interruption at any step, and continues', async (t) => {
  for (const count of EFFECTS.keys()) {
    const hosts = Object.assign(new Hosts(), { effectsMax: count });
    await t.throwsAsync(hosts.type({ yes: true }), { message: /this step failed/ });
    t.regex(await hosts.warnings(), /run `koi-setup copy-config db` again/);
    await Object.assign(hosts, { effectsMax: Number.POSITIVE_INFINITY }).type({ yes: true });
    t.deepEqual(Object.fromEntries(hosts.loaded), { a: 'new', b: 'new', c: 'new' });
    t.notRegex(await hosts.warnings(), /copy-config/);
  }
});

test('copy-config copies nothing after a failover during its question', async (t) => {
  const hosts = new Hosts();
  const answer = () => {
    lose(hosts.world, 'a');
    return 'copy';
  };
  await t.throwsAsync(hosts.type({}, answer), { message: /a is no longer the primary/ });
  t.deepEqual(hosts.effects, []);
});

test('copy-config looks at the primary before its question, and again after it', async (t) => {
  const checks = [
    create(CheckSchema, {
      name: 'serves-clients',
      result: CheckResult.FAILED,
      prevents: Prevents.SOME_CLIENTS,
      text: 'no rule',
    }),
  ];
  for (const [primary, message] of [
    [{ checks }, /not safe to copy: no rule/],
    [{ state: ServiceState.PROMOTING }, /db has not passed its checks on the master a/],
  ] as const) {
    const hosts = new Hosts();
    const answer = () => {
      hosts.primary = primary;
      return 'copy';
    };
    await t.throwsAsync(hosts.type({}, answer), { message });
    for (const options of [{ yes: true }, { dryRun: true }])
      await t.throwsAsync(hosts.type(options), { message });
    t.deepEqual(hosts.effects, []);
    t.notRegex(await hosts.warnings(), /copy-config/);
  }
});

test('copy-config names a dead host, and serves the others', async (t) => {
  const hosts = new Hosts();
  lose(hosts.world, 'c');
  await hosts.type({ yes: true });
  t.regex(hosts.printed, /skips c/);
  t.deepEqual(
    hosts.effects,
    EFFECTS.filter((effect) => !effect.endsWith(' c')),
  );
});

test('copy-config serves the other services if it cannot compare one, and then fails', async (t) => {
  const hosts = new Hosts();
  hosts.hasLargeTree = true;
  await t.throwsAsync(hosts.type({ yes: true }, undefined, 'web'), { message: /too large/ });
  t.deepEqual(hosts.effects, []);
  await t.throwsAsync(hosts.type({ yes: true }), { message: /web was skipped.*too large/ });
  t.deepEqual(hosts.effects, EFFECTS);
});
