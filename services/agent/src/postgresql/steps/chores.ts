// PostgreSQL's small corrections. Each compares what should be with what the last look has shown (A3).

import { existsSync } from 'node:fs';
import type { Duration } from '@koi/lib/base/time';
import { clusterIdentityIn } from '../../core/earlier/stored-value.ts';
import type { Master } from '../../core/facts/invocation.ts';
import { isReadReplica } from '../../core/rules/read-replica.ts';
import type { Chore } from '../../io/database.ts';
import { createDurably, writtenAt } from '../../io/owned-files.ts';
import { runningValue, segmentBytesOf } from '../core/configuration-facts.ts';
import { decideSlot, type SlotMove } from '../core/slot-rules.ts';
import type { Instance } from '../server/instance.ts';
import { USES_ARCHIVE } from '../server/run-files.ts';
import type { ServerFacts } from '../server/server-questions.ts';
import { admitPeers, dueRewrite } from './admit.ts';
import {
  archiveAsStandby,
  archiveInherited,
  keepUnarchivedWal,
  unarchivedFiles,
} from './archive.ts';
import { correctConfiguration, dueCorrection, sourceOf } from './configure.ts';
import { disconnect, makeRole, roleCorrection, sendersOfOtherRoles } from './koi-role.ts';
import { isStandInSpare, setConfirmers } from './set-confirmers.ts';
import {
  claimSlot,
  dropFormerSlot,
  dropOldSlots,
  dropSlot,
  ownSlot,
  readStandingSlots,
  type SpareSlot,
  STANDING_SLOTS,
} from './slots.ts';

/** A new copy that is not consistent after this time may need WAL that the primary has removed. */
const startMax: Duration = 30_000;

const reloadMax: Duration = 1_000;

export interface ChoreFacts extends ServerFacts {
  /** This host has lately logged in to the master. */
  readonly reachesMaster: boolean;
  /** The server gives koi no session, but is a standby with consistent data. */
  readonly isConsistent: boolean;
}

interface ChoreRule {
  /** If the work fails, a check of this name does. */
  readonly name: string;
  /** The work that is due, if any. */
  readonly due: (
    instance: Instance,
    facts: ChoreFacts,
  ) => Chore | false | undefined | Promise<Chore | undefined>;
}

function isMaster({ invocation }: Instance, { look }: ServerFacts): boolean {
  return look?.isStandby === false && invocation.isPromoted && invocation.value !== '';
}

/** The master, if this standby receives its WAL. */
function followedMaster(instance: Instance, { look }: ServerFacts): Master | undefined {
  const { master } = instance.invocation;
  return look?.receiver?.isStreaming && sourceOf(instance)?.epoch === master?.epoch
    ? master
    : undefined;
}

/** Until the new primary accepts writes, an old one may be promoted again. */
function standingSlots(instance: Instance, facts: ServerFacts): readonly string[] | undefined {
  const master = followedMaster(instance, facts);
  const isReplaced = master && clusterIdentityIn(instance.invocation.value)?.epoch === master.epoch;
  return isReplaced ? readStandingSlots(instance) : undefined;
}

function spareSlots(
  instance: Instance,
  facts: ServerFacts,
  wanted: SlotMove,
): readonly SpareSlot[] {
  const { invocation } = instance;
  const isReplica = (host: string) => isReadReplica({ ...invocation, host, isPromoted: false });
  return (facts.details?.slots ?? []).flatMap((slot) => {
    const usesSlot =
      followedMaster(instance, facts) !== undefined && ownSlot(instance) !== undefined;
    const { rule, move } = decideSlot({
      slot,
      standing: standingSlots(instance, facts),
      formerFollowers: usesSlot ? invocation.members.map(({ name }) => name) : [],
      readReplicas: isMaster(instance, facts) ? invocation.readReplicas.filter(isReplica) : [],
    });
    return move === wanted ? [{ name: slot.name, rule }] : [];
  });
}

function dropping(move: SlotMove): ChoreRule['due'] {
  return (instance, facts) => {
    const [slot] = spareSlots(instance, facts, move);
    return slot && ((task) => dropSlot(instance, slot, task));
  };
}

/** Whether a standby has WAL from its time as the primary, which koi can archive. */
function hasRest(instance: Instance, { look, details }: ChoreFacts): boolean {
  if (!look?.isStandby || details === undefined) return false;
  return (
    runningValue(details.configuration, 'archive_mode') === 'on' &&
    runningValue(details.configuration, 'archive_command') !== '' &&
    unarchivedFiles(instance).length > 0
  );
}

const CHORES: readonly ChoreRule[] = [
  {
    name: 'admits-peers',
    due: async (instance, { look }) =>
      (await dueRewrite(instance)) &&
      ((task) => admitPeers(instance, task, look?.isStandby === false)),
  },
  {
    name: 'own-settings',
    due: (instance, { look, details, reachesMaster }) => {
      if (look === undefined || details === undefined) return undefined;
      const facts = { look, details, reachesMaster };
      return (
        dueCorrection(instance, facts) && ((task) => correctConfiguration(instance, facts, task))
      );
    },
  },
  {
    // Commits should not depend on the agent for longer than necessary (A6).
    name: 'ends-the-stand-in',
    due: async (instance, { look }) => {
      if (look === undefined || !(await isStandInSpare(instance))) return undefined;
      const step = { confirmers: { needed: 0, hosts: [] }, patience: reloadMax };
      return (task) => setConfirmers(instance, look, step, task);
    },
  },
  {
    name: 'role-koi',
    due: (instance, facts) => {
      const { look, details } = facts;
      if (details === undefined || !isMaster(instance, facts)) return undefined;
      const correction = roleCorrection(instance, details);
      if (correction === undefined) return undefined;
      return async (task) => {
        await makeRole(instance);
        task.say(correction);
        if (details.role === null)
          await disconnect(instance, sendersOfOtherRoles(instance, look, 'any'));
      };
    },
  },
  {
    // A restored dump may drop and create the role between two looks.
    name: 'reconnects-standbys',
    due: (instance, facts) => {
      if (!isMaster(instance, facts) || !facts.details?.role) return undefined;
      const senders = sendersOfOtherRoles(instance, facts.look, 'dropped');
      return senders.length > 0 && (() => disconnect(instance, senders));
    },
  },
  {
    // Without this file, the server would be a second primary after its next start by anybody but koi.
    name: 'stays-a-standby',
    due: (instance, { look }) => {
      const file = instance.inData('standby.signal');
      const isDue = look?.isStandby && !instance.invocation.isPromoted && !existsSync(file);
      return isDue && (() => createDurably(file));
    },
  },
  {
    // This primary had no slots as a standby, or is the first one.
    name: 'lists-slots',
    due: (instance, facts) => {
      const file = instance.inData(STANDING_SLOTS);
      return isMaster(instance, facts) && !existsSync(file) && (() => createDurably(file));
    },
  },
  {
    name: 'drops-old-slots',
    due: (instance, facts) => {
      if (standingSlots(instance, facts) === undefined) return undefined;
      const slots = spareSlots(instance, facts, 'drop-old');
      return (task) => dropOldSlots(instance, slots, task);
    },
  },
  { name: 'drops-unused-slots', due: dropping('drop-unused') },
  { name: 'drops-replica-slots', due: dropping('drop-replica') },
  {
    name: 'claims-its-slot',
    due: (instance, { look, reachesMaster, isConsistent }) => {
      const mayLackIt = look === undefined ? isConsistent : look.receiver === null;
      const isDue = reachesMaster && mayLackIt && ownSlot(instance) !== undefined;
      const source = isDue ? sourceOf(instance) : undefined;
      return source?.epoch !== undefined && ((task) => claimSlot(instance, source.host, task));
    },
  },
  {
    name: 'drops-former-slot',
    due: (instance, facts) => {
      const master = followedMaster(instance, facts);
      const slot = master && instance.run.flags.formerSlot;
      if (master === undefined || slot === undefined) return undefined;
      return (task) => dropFormerSlot(instance, master.name, slot, task);
    },
  },
  {
    name: 'uses-the-archive',
    due: (instance, { look, isConsistent }) => {
      const { run, invocation } = instance;
      if (look !== undefined || invocation.isPromoted || run.has(USES_ARCHIVE)) return false;
      // Consistent data need more WAL only while they follow the master. Before that they have to seal, and a server
      // that asks the archive cannot.
      const { master, isSealing } = invocation;
      const follows =
        master !== undefined && !isSealing && sourceOf(instance)?.epoch === master.epoch;
      const isStuck = Date.now() - writtenAt(run.pathOf('up')) > startMax;
      return isStuck && (follows || !isConsistent) && (async () => run.write(USES_ARCHIVE));
    },
  },
  {
    name: 'archives-the-rest',
    due: (instance, facts) => {
      const { archiving, run } = instance;
      const { look, details } = facts;
      if (look === undefined || details === undefined || archiving.state !== undefined)
        return undefined;
      if (runningValue(details.configuration, 'archive_mode') !== 'on') return undefined;
      const begin = (work: Chore) => async () => archiving.begin('archives WAL', work);
      if (isMaster(instance, facts)) {
        const wal = {
          timeline: look.timeline,
          segmentBytes: segmentBytesOf(details.configuration),
        };
        const isDue = run.flags.inherited !== undefined;
        return isDue && begin((task) => archiveInherited(instance, wal, task));
      }
      return hasRest(instance, facts) && begin((task) => archiveAsStandby(instance, task));
    },
  },
  {
    name: 'releases-archived-wal',
    due: (instance, facts) => {
      if (facts.look === undefined || facts.details === undefined) return undefined;
      const isDue = instance.run.read('archive.conf') !== '' && !hasRest(instance, facts);
      return isDue && (async () => keepUnarchivedWal(instance, false));
    },
  },
];

/** By name. A chore that cannot even be judged fails with the reason. */
export async function dueChores(
  instance: Instance,
  facts: ChoreFacts,
): Promise<ReadonlyMap<string, Chore>> {
  const due = new Map<string, Chore>();
  for (const chore of CHORES) {
    try {
      const work = await chore.due(instance, facts);
      if (work) due.set(chore.name, work);
    } catch (error) {
      due.set(chore.name, () => Promise.reject(error));
    }
  }
  return due;
}
