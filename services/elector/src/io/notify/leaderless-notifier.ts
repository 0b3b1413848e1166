// Tells people that nobody leads, and later that all is well again. Without a leader nothing can be written into the
// charter, so a file keeps this elector from saying it again after a restart.
import { readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import type { Clock } from '@koi/lib/base/time';
import type { Receiver } from '@koi/lib/config/config';
import type { Log } from '@koi/lib/log/log';
import type { ClusterView } from '../../core/facts/view.ts';
import type { Identity } from '../wire/wire.ts';
import type { Courier } from './courier.ts';
import { notice } from './notice.ts';
import { leaderReportsReturn, type ProtectionVerdict } from './protection-judge.ts';

/** The file that stores the number of the last event before the notification. */
const FILE = 'no-leader-notified';

interface LeaderlessOptions {
  readonly self: Identity;
  readonly directory: string;
  readonly clock: Pick<Clock, 'wall'>;
  readonly courier: Pick<Courier, 'send'>;
  readonly people: () => Receiver | undefined;
  readonly log: Pick<Log, 'warn'>;
}

export class LeaderlessNotifier {
  readonly #options: LeaderlessOptions;
  readonly #file: string;
  /** The content of the file. Undefined: people have not been told. */
  #toldAfter: number | undefined;
  #isRead = false;
  #isBusy = false;
  #hasLeader = false;

  constructor(options: LeaderlessOptions) {
    this.#options = options;
    this.#file = join(options.directory, FILE);
  }

  /** Notifies people of the lack of a leader, or of its end, if that is due. */
  async sample(view: ClusterView, verdict: ProtectionVerdict): Promise<void> {
    this.#hasLeader = view.leader !== undefined;
    if (this.#isBusy) return;
    this.#isBusy = true;
    try {
      if (!this.#isRead) await this.#read();
      await this.#act(view, verdict);
    } catch (error) {
      this.#options.log.warn(`a notification may be repeated after a restart: ${messageOf(error)}`);
    } finally {
      this.#isBusy = false;
    }
  }

  async #read(): Promise<void> {
    this.#isRead = true;
    try {
      this.#toldAfter = Number(await readFile(this.#file, 'utf8')) || 0;
    } catch (error) {
      if (!hasCode(error, 'ENOENT')) throw error;
    }
  }

  async #act(view: ClusterView, { isLeaderless, isCalm }: ProtectionVerdict): Promise<void> {
    const { electors, decisions, leader } = view;
    if (this.#toldAfter === undefined) {
      if (!isLeaderless) return;
      const heard = `is in contact with ${electors.filter((one) => one.heard).length} of ${electors.length} electors`;
      const seen = `${this.#options.self.name} cannot find a leader, and ${heard}`;
      const sentence = `${seen}: without a leader, no host can be master`;
      // If the delivery fails, the next sample tries again.
      if ((await this.#send('no-leader', sentence, view)) !== 'delivered') return;
      this.#toldAfter = decisions.at(-1)?.number ?? 0;
      await writeFile(this.#file, `${this.#toldAfter}\n`, { mode: 0o600, flush: true });
    } else if (isCalm) {
      if (!leaderReportsReturn(view, this.#toldAfter)) {
        const sentence = `protected again: ${leader} is the leader`;
        if ((await this.#send('protected', sentence, view)) === 'dropped') return;
      }
      this.#toldAfter = undefined;
      await rm(this.#file, { force: true });
    }
  }

  #send(kind: 'no-leader' | 'protected', sentence: string, { epoch }: ClusterView) {
    const { self, clock, courier, people } = this.#options;
    const about = { number: 0, at: clock.wall(), epoch, subject: self.name, rule: kind };
    const isTrue = () => this.#hasLeader === (kind === 'protected');
    return courier.send(notice(kind, sentence, about, self.cluster), 'people', () =>
      isTrue() ? people() : undefined,
    );
  }
}
