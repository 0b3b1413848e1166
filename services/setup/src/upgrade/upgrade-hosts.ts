// Reaches the hosts during a major upgrade, and remembers what each has stored. Any of them may die meanwhile.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import {
  parseUpgradeJson,
  standingOf,
  type Upgrade,
  UpgradeAnswer,
  UpgradeFacts,
  type UpgradeRequest,
  type UpgradeStep,
} from '@koi/lib/services/major-upgrade';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Survey } from '../hosts/cluster-survey.ts';
import { runs } from '../hosts/host-facts.ts';
import { ask, type Host, on, overSsh, runLine, type Said, words } from '../hosts/shell-host.ts';
import { runPatiently } from '../hosts/shell-steps.ts';
import { askCluster } from '../hosts/ssh-survey.ts';

/** Clients may be waiting, and ssh itself would wait for a dead host for hours. */
const IMPATIENT = ['ConnectTimeout=10', 'ServerAliveInterval=2', 'ServerAliveCountMax=5'];

/** A step goes on when its command is killed. The next one waits for it. */
const ONE_AT_A_TIME = ['flock', '--close', '/run/koi-upgrade.lock'];

/** A login may print something first. */
function lastLine({ out }: Said): string {
  return out.trimEnd().split('\n').at(-1) ?? '';
}

function failureOn(name: string, { errors }: Said): Error {
  const text = errors.replaceAll(/^koi-setup: (error|hint): /gm, '');
  return refused(`on ${name}: ${text || 'the step was interrupted'}`);
}

/** Waits for all, so that no step is still under way when another one fails. */
export async function onAll<Value>(
  names: readonly string[],
  work: (name: string) => Promise<Value>,
): Promise<ReadonlyMap<string, Value>> {
  const results = await Promise.allSettled(
    names.map(async (one) => [one, await work(one)] as const),
  );
  const failures = results.flatMap((one) =>
    one.status === 'rejected' ? messageOf(one.reason) : [],
  );
  if (failures.length > 0) throw refused(failures.join('\n'));
  return new Map(results.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : [])));
}

/** Each note once, with the hosts that have it. */
export function notesOf(answers: ReadonlyMap<string, UpgradeAnswer>): readonly string[] {
  const all = [...answers].flatMap(([host, { notes }]) => notes.map((note) => ({ host, note })));
  return [...Map.groupBy(all, ({ note }) => note)].map(
    ([note, own]) => `${own.map(({ host }) => host).join(', ')}: ${note}`,
  );
}

export class UpgradeHosts {
  /** Of the hosts that have answered the last look. */
  readonly facts = new Map<string, UpgradeFacts>();
  /** The others, each with the reason. */
  readonly absent: Map<string, string>;
  readonly #hosts: ReadonlyMap<string, Host>;
  readonly #voters: readonly string[];
  #turn = 0;

  constructor({ members, absent, user, via }: Survey) {
    const options = IMPATIENT.flatMap((option) => ['-o', option]);
    this.#hosts = new Map(
      members.map((one) => [
        one.name,
        one.destination === '' ? one : overSsh(one.name, one.destination, user, options),
      ]),
    );
    this.#voters = [via, ...members]
      .filter(({ facts }) => runs(facts, 'elector'))
      .map(({ name }) => name);
    this.absent = new Map(absent);
  }

  get stored(): ReadonlyMap<string, Upgrade | undefined> {
    return new Map([...this.facts].map(([name, { upgrade }]) => [name, upgrade]));
  }

  async look(): Promise<void> {
    const answers = await onAll([...this.#hosts.keys()], (name) =>
      ask(this.#host(name), 'koi-setup describe-postgresql'),
    );
    this.facts.clear();
    for (const [name, said] of answers) {
      const why = said.errors.includes('unknown command')
        ? `${name} has an earlier release of koi: upgrade that first`
        : failureOn(name, said).message;
      if (said.succeeded) {
        this.facts.set(
          name,
          parseUpgradeJson(UpgradeFacts, lastLine(said), `the answer of ${name}`),
        );
        this.absent.delete(name);
      } else {
        this.absent.set(name, why);
      }
    }
  }

  async request(name: string, request: UpgradeRequest): Promise<UpgradeAnswer> {
    return this.#answer(name, await runLine(this.#line(name, request)));
  }

  /** The host stores the upgrade first. */
  take(name: string, step: UpgradeStep, upgrade: Upgrade): Promise<UpgradeAnswer> {
    return this.request(name, this.#storing(name, step, upgrade));
  }

  takeOnAll(names: readonly string[], step: UpgradeStep, upgrade: Upgrade) {
    return onAll(names, (name) => this.take(name, step, upgrade));
  }

  /** Sends the old primary's new files to a standby. That host's own stage stays as it is. */
  async link(name: string, upgrade: Upgrade): Promise<void> {
    const own = this.facts.get(upgrade.primary)?.upgrade ?? upgrade;
    const pack = this.#line(upgrade.primary, this.#storing(upgrade.primary, 'pack', own));
    const link = this.#line(name, this.#storing(name, 'link', upgrade));
    this.#answer(name, await runLine(`${pack} | ${link}`));
  }

  /** Runs koi-admin on a host that votes. */
  admin(...line: readonly string[]): Promise<Said> {
    return runPatiently(on(this.#viewer, words('koi-admin', ...line)));
  }

  async order(...line: readonly string[]): Promise<readonly string[]> {
    const said = await this.admin(...line);
    if (!said.succeeded)
      throw refused(said.errors.replaceAll(/^koi-admin: \w+: /gm, '') || said.out);
    return [];
  }

  /** Undefined: nobody leads. */
  async cluster(): Promise<Cluster | undefined> {
    const cluster = await askCluster(this.#viewer);
    // The next question goes to another host, in case this one has died.
    if (cluster === undefined) this.#turn += 1;
    return cluster?.leader === '' ? undefined : cluster;
  }

  ask(name: string, line: string): Promise<Said> {
    return ask(this.#host(name), line);
  }

  get #viewer(): Host {
    const voters = this.#voters.filter((name) => this.facts.has(name));
    const name = voters[this.#turn % voters.length];
    if (name === undefined) throw refused('no host that votes answers');
    return this.#host(name);
  }

  #host(name: string): Host {
    const host = this.#hosts.get(name);
    if (host === undefined)
      throw refused(this.absent.get(name) ?? `the cluster has no host ${name}`);
    return host;
  }

  #storing(name: string, step: UpgradeStep, upgrade: Upgrade): UpgradeRequest {
    const facts = this.facts.get(name);
    this.facts.set(name, { ...facts, upgrade });
    return { step, upgrade, expected: standingOf(facts?.upgrade) };
  }

  #line(name: string, request: UpgradeRequest): string {
    // Statistics take long, and must not delay the way back. Several standbys may read the patch at once.
    const lock = request.step === 'tend' || request.step === 'pack' ? [] : ONE_AT_A_TIME;
    return on(
      this.#host(name),
      words(...lock, 'koi-setup', 'upgrade-step', JSON.stringify(request)),
    );
  }

  #answer(name: string, said: Said): UpgradeAnswer {
    if (!said.succeeded) throw failureOn(name, said);
    return parseUpgradeJson(UpgradeAnswer, lastLine(said), `the answer of ${name}`);
  }
}
