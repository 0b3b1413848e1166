// Repairs a simulated PostgreSQL as the agent's real rules decide: rewind or copy, and remove or keep. Like the real
// pg_rewind, the simulated one overlooks some changes, removes foreign files, and leaves mixed data if it fails.
import { decideOldData } from '../../../services/agent/src/postgresql/core/old-data-rules.ts';
import {
  decideRepair,
  type RepairFacts,
  type RewindTrial,
} from '../../../services/agent/src/postgresql/core/repair-rules.ts';
import { COPIES_WITHIN, type Origin, ServerRepair } from './server-repair.ts';
import type { Work } from './timed-work.ts';

const TRIES_WITHIN = 100;
const REWINDS_WITHIN = COPIES_WITHIN / 5;

/** The shares of dry runs and of rewinds that fail by chance. */
const IMPOSSIBLE_SHARE = 0.15;
const FAILING_SHARE = 0.05;

export class PostgresRepair extends ServerRepair {
  protected override *repair(origin: Origin): Work<string | undefined> {
    const { server, servers } = this;
    let facts: RepairFacts = {
      state: server.mark.state,
      isPromotionUnfinished: server.data.isPromotionUnfinished,
      isTimelineReused:
        server.mark.role === 'by-hand'
          ? this.#sharesNumber(origin)
          : servers.tree.isOtherTimeline(origin.server.memory, server.data.last),
    };
    for (;;) {
      const { rule, move } = decideRepair(facts);
      servers.log(server, `${rule}: ${move.kind}`);
      switch (move.kind) {
        case 'try-rewind':
          facts = { ...facts, trial: yield* this.#tryRewind(origin) };
          break;
        case 'rewind':
          facts = {
            ...facts,
            rewind: { succeeded: yield* this.#rewind(origin), errors: 'it fails' },
          };
          break;
        case 'accept':
          server.data.wereWritable = false;
          this.finish('rewound', origin);
          return undefined;
        case 'copy':
          return yield* super.repair(origin);
        case 'give-up':
          return move.why;
      }
    }
  }

  protected override clearOldData(): void {
    const { server, servers } = this;
    const { mark, data, troubles } = server;
    const { rule, move } = decideOldData({
      state: mark.state,
      hasOwnConfiguration: !troubles.lacksConfiguration,
    });
    servers.log(server, `${rule}: ${move}`);
    if (move !== 'keep-all' && mark.state === 'none' && data.identity !== undefined)
      this.#blame("data without koi's mark");
    if (move === 'remove' && troubles.lacksConfiguration) this.#blame("a user's files");
    troubles.lacksConfiguration = false;
  }

  #blame(removed: string): void {
    this.servers.violate('koi removes only its own data', `${this.server.name} removes ${removed}`);
  }

  /** Whether the primary's history has another branch with the number of this server's last one. */
  #sharesNumber(origin: Origin): boolean {
    const { tree } = this.servers;
    const { last } = this.server.data;
    const own = tree.historyOf(last);
    let end: number | undefined = origin.server.memory;
    while (end !== undefined && tree.historyOf(end) > own) end = tree.forkOf(end);
    if (end === undefined || tree.historyOf(end) !== own) return false;
    return !tree.has(last, end) && !tree.has(end, last);
  }

  #failsBy(trouble: 'impossible' | 'failing', share: number): boolean {
    const isByChance = !this.servers.isCalm && this.random.chance(share);
    return isByChance || this.server.troubles.rewind === trouble;
  }

  *#tryRewind(origin: Origin): Work<RewindTrial> {
    const { data, troubles } = this.server;
    yield this.random.between(0, TRIES_WITHIN);
    if (!origin.isThere()) return { finding: 'master-lost', errors: 'the primary is gone' };
    if (
      data.identity !== origin.server.data.identity ||
      this.#failsBy('impossible', IMPOSSIBLE_SHARE)
    )
      return { finding: 'impossible', errors: 'the WAL since the last common checkpoint is gone' };
    const overlooksChanges = data.isPromotionUnfinished || this.#sharesNumber(origin);
    if (overlooksChanges || this.servers.tree.has(origin.server.memory, data.last))
      return { finding: 'needless', errors: '' };
    const obstacle = { text: "pg_rewind would remove a user's files", allowsCopy: true };
    return { finding: 'possible', errors: '', ...(troubles.hasForeignFiles && { obstacle }) };
  }

  /** Returns whether it has succeeded. */
  *#rewind(origin: Origin): Work<boolean> {
    const { server } = this;
    const { identity, last } = origin.server.data;
    const wereMixed = server.data.isMixed;
    if (server.troubles.hasForeignFiles) this.#blame("a user's files");
    server.mark = { state: 'broken' };
    server.data.isMixed = true;
    yield this.random.between(0, REWINDS_WITHIN);
    if (!origin.isThere() || this.#failsBy('failing', FAILING_SHARE)) return false;
    server.takeData({ identity, last, consistentAt: origin.server.data.last, isMixed: wereMixed });
    return true;
  }
}
