// Plays one week on one cluster: the ageing, each piece with its control, and the final comparison.
import { setTimeout as sleep } from 'node:timers/promises';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { WAIT_MAX } from '@koi/lib/base/until.fixture';
import type { Reading } from '../plan/growth-judge.ts';
import type { Work } from '../plan/week-alarms.ts';
import type { WeekRequest } from '../plan/week-command-line.ts';
import { hasControl, type Piece } from '../plan/week-draw.ts';
import {
  compareDumps,
  type Incident,
  judgeWork,
  mayBeNative,
  type Verdict,
} from '../plan/week-judge.ts';
import { untilRuns } from '../site/application.ts';
import { within } from '../site/wait-for.ts';
import type { AgedSite } from './aged-site.ts';
import { readSizes } from './process-sizes.ts';
import { WeekWatch } from './week-watch.ts';
import { workOf } from './week-work.ts';

/** koi may react late. The next piece shows that, but the last piece has none. */
const AFTERMATH: Duration = 5_000;

/** A reading makes each process stand still for a moment. */
const PIECES_PER_READING = 6;

function unexcused(harm: readonly Incident[]): Verdict {
  return { harm, explained: [], native: [] };
}

export class OrdinaryWeek {
  /** Only a long run has any. */
  readonly readings: Reading[] = [];
  readonly #site: AgedSite;
  readonly #request: WeekRequest;
  readonly #watch: WeekWatch;
  #tag = 0;

  constructor(site: AgedSite, request: WeekRequest) {
    this.#site = site;
    this.#request = request;
    this.#watch = new WeekWatch(site);
  }

  /** Ends early if the cluster does not become healthy again. */
  async play(tell: (title: string, verdict: Verdict) => void): Promise<void> {
    const { pieces } = this.#request;
    const steps = [
      { title: 'the ageing', run: () => this.#begin() },
      ...pieces.map((piece) => ({
        title: `${piece.number}/${pieces.length} ${piece.name}`,
        run: () => this.#playAndMeasure(piece),
      })),
      { title: 'the final comparison', run: () => this.#finish() },
    ];
    for (const { title, run } of steps) {
      this.#site.note(`--- ${title}`);
      try {
        tell(title, await run());
      } catch (error) {
        this.#watch.add({ kind: 'unfinished', text: messageOf(error) });
        tell(title, unexcused(this.#watch.take()));
        break;
      }
    }
    this.#watch.end();
  }

  async #begin(): Promise<Verdict> {
    const site = this.#site;
    const { master } = await site.start();
    site.note('the new cluster is settled');
    site.servers.prepare?.(master);
    await within(WAIT_MAX, 'the ageing', site.aged.age(site, master));
    await site.aged.fillLogs(site, master);
    await site.aged.archive?.backUp(site, master);
    await site.untilReady();
    await this.#watch.start();
    return unexcused(await this.#settle());
  }

  async #playAndMeasure(piece: Piece): Promise<Verdict> {
    if (piece.lasts === undefined) return await this.#playPiece(piece);
    const [verdict] = await Promise.all([this.#playPiece(piece), sleep(piece.lasts)]);
    if (piece.number % PIECES_PER_READING === 0) this.readings.push(await readSizes(this.#site));
    // The next piece must not excuse what has happened during the rest.
    return { ...verdict, harm: [...verdict.harm, ...(await this.#watch.collect())] };
  }

  async #playPiece(piece: Piece): Promise<Verdict> {
    const { database, controlsAll } = this.#request;
    const { master: primary } = await this.#site.view();
    const standby = this.#site.koi.others(primary)[piece.standby] ?? '';
    const work = { database, name: piece.name, primary, standby };
    await this.#carryOut(work);
    const incidents = await this.#settle();
    const verdict = judgeWork(work, incidents);
    // With another master it would not be the same work.
    const isRepeatable = hasControl(piece) && (await this.#site.view()).master === primary;
    if (!isRepeatable || !(controlsAll || verdict.harm.some(mayBeNative))) return verdict;
    const control = await this.#playControl(work).catch((error) => {
      this.#watch.add(...verdict.harm);
      throw error;
    });
    // Maintenance is itself an alarm. Its end must do no other harm.
    const afterwards = (await this.#settle()).filter(({ kind }) => kind !== 'alarm');
    return judgeWork(work, [...incidents, ...afterwards], control);
  }

  async #carryOut({ name, primary, standby }: Work): Promise<void> {
    const site = this.#site;
    site.note(`${name}, with the primary ${primary} and the standby ${standby}`);
    const done = workOf(site.aged)
      [name]({ site, primary, standby, tag: ++this.#tag })
      .catch((error) => this.#watch.add({ kind: 'failed-work', text: messageOf(error) }));
    await within(2 * WAIT_MAX, name, done);
  }

  async #settle(): Promise<readonly Incident[]> {
    const { master } = await this.#site.untilReady();
    await untilRuns(this.#site.koi, master);
    await this.#watch.untilServed(master);
    return await this.#watch.collect();
  }

  async #playControl(work: Work): Promise<readonly Incident[]> {
    await this.#setMaintenance(work.primary, true);
    await this.#carryOut(work);
    await this.#site.untilReplayed(work.primary);
    await this.#watch.untilServed(work.primary);
    const incidents = await this.#watch.collect();
    await this.#setMaintenance(work.primary, false);
    return incidents;
  }

  async #setMaintenance(elector: string, on: boolean): Promise<void> {
    const { koi } = this.#site;
    await koi.admin.of(elector).setMaintenance({ on });
    await koi.until(`maintenance is ${on} on all hosts`, ({ runners }) =>
      runners.every(({ maintenance }) => maintenance === on),
    );
  }

  async #finish(): Promise<Verdict> {
    const [site, watch] = [this.#site, this.#watch];
    const { aged } = site;
    await sleep(AFTERMATH);
    await aged.quiesce?.(site, (await site.view()).master);
    site.writer.end();
    const { master } = await site.untilReady();
    const { length } = site.missingOn(master);
    if (length > 0) watch.add({ kind: 'wrong-data', text: `${length} confirmed rows are lost` });
    for (const text of site.faults()) watch.add({ kind: 'wrong-data', text });
    const wanted = await aged.dump(site, master);
    for (const host of site.koi.others(master))
      watch.add(...compareDumps(host, await aged.dump(site, host), wanted));
    if (aged.archive !== undefined)
      watch.add(
        ...compareDumps('the restored server', await aged.archive.restore(site, master), wanted),
      );
    return unexcused(await watch.collect());
  }
}
