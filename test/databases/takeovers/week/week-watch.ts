// Records the incidents of a week without a gap: at the writer's clients, in idle sessions, on the hosts, and in koi.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration, Instant } from '@koi/lib/base/time';
import { changesBetween, type Incident, likenessOf, type Snapshot } from '../plan/week-judge.ts';
import type { Session } from '../site/server-access.ts';
import { within } from '../site/wait-for.ts';
import { type AgedSite, CLERK } from './aged-site.ts';

const WRITE_EVERY: Duration = 100;
const LOOK_EVERY: Duration = 500;
const ANSWER_MAX: Duration = 30_000;

export class WeekWatch {
  readonly #site: AgedSite;
  readonly #incidents: Incident[] = [];
  /** A client's program may connect again without a word. These sessions cannot. */
  readonly #idle = new Map<string, Session>();
  readonly #refusedAt = new Map<string, Instant>();
  #alarms: readonly string[] = [];
  #last: Snapshot | undefined;
  #timer: NodeJS.Timeout | undefined;
  #look: Promise<void> | undefined;

  constructor(site: AgedSite) {
    this.#site = site;
  }

  async start(): Promise<void> {
    await this.collect();
    for (const client of this.#site.hostClients()) {
      const host = client.name;
      this.#site.writer.add({
        ...client,
        pause: WRITE_EVERY,
        reconnectAfter: 5 * WRITE_EVERY,
        onError: (text) => this.#noteError(host, text),
        onEnd: () => this.add({ kind: 'ended-session', host, text: "the writer's session" }),
      });
    }
    this.#timer = setInterval(() => {
      this.#look ??= this.#lookForAlarms().finally(() => {
        this.#look = undefined;
      });
    }, LOOK_EVERY);
  }

  add(...incidents: readonly Incident[]): void {
    for (const one of incidents) this.#site.note(`${one.kind} ${one.host ?? '-'}: ${one.text}`);
    this.#incidents.push(...incidents);
  }

  /** Waits until the primary confirms a write, and each standby refuses one. */
  async untilServed(primary: string): Promise<void> {
    const { koi, writer } = this.#site;
    const since = performance.now();
    await writer.untilRow(({ host }) => host === primary);
    await koi.untilTrue('the standbys answer the writer', () =>
      koi.others(primary).every((host) => (this.#refusedAt.get(host) ?? 0) > since),
    );
  }

  /** Examines the hosts, which must be up. Returns the incidents since the last call. */
  async collect(): Promise<readonly Incident[]> {
    const site = this.#site;
    for (const host of site.members)
      await within(ANSWER_MAX, `a session on ${host}`, this.#keepIdleSession(host));
    await this.#look;
    const { master, epoch } = await site.view();
    const servers = site.members.map((host) => ({
      host,
      process: site.serverOf(host),
      copyMark: site.aged.copyMark(site, host),
    }));
    const now = { master, epoch, servers };
    this.add(...changesBetween(this.#last ?? now, now));
    this.#last = now;
    return this.take();
  }

  /** Returns the incidents so far. An alarm that continues counts again, since its excuse may have ended. */
  take(): readonly Incident[] {
    this.#alarms = [];
    return this.#incidents.splice(0);
  }

  end(): void {
    clearInterval(this.#timer);
    for (const session of this.#idle.values()) session.close();
  }

  #noteError(host: string, text: string): void {
    const isRefusal = this.#site.aged.readOnly.test(text);
    if (isRefusal) this.#refusedAt.set(host, performance.now());
    if (!isRefusal || host === this.#last?.master)
      this.add({ kind: 'failed-statement', host, text });
  }

  async #keepIdleSession(host: string): Promise<void> {
    const session = this.#idle.get(host);
    await session?.ask(this.#site.aged.ping).catch((error) => {
      this.add({ kind: 'ended-session', host, text: `an idle session: ${messageOf(error)}` });
      session.close();
      this.#idle.delete(host);
    });
    if (!this.#idle.has(host)) this.#idle.set(host, await this.#site.connect(host, CLERK));
  }

  /** Asks as koi-admin does. The site's own view waits for a leader, and would hide that there is none. */
  async #view(): Promise<Cluster> {
    const elector = this.#site.koi.admin.of(this.#last?.master ?? '');
    const answer = await elector
      .getCluster({}, { signal: AbortSignal.timeout(ANSWER_MAX) })
      .catch(() => undefined);
    return answer?.cluster ?? (await this.#site.view());
  }

  async #lookForAlarms(): Promise<void> {
    const reasons = await this.#view().then(
      ({ blocked }) => blocked,
      (error) => [messageOf(error)],
    );
    const alarms = reasons.map((text): Incident => ({ kind: 'alarm', text }));
    this.add(...alarms.filter((alarm) => !this.#alarms.includes(likenessOf(alarm))));
    this.#alarms = alarms.map(likenessOf);
  }
}
