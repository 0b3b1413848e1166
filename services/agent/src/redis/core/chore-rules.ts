// What each status corrects in a server of any role (A3).
import type { Duration } from '@koi/lib/base/time';
import { once } from '../../core/rules/rule-moves.ts';
import { awaitsReplica, reachSilentReplica } from './cut-off-master.ts';
import {
  loginSettings,
  MIN_REPLICAS,
  roleSettings,
  SURVIVE_FULL_DISK,
} from './decided-settings.ts';
import { hasRestartedWithOlderData } from './restarted-data.ts';
import {
  masterToFollow,
  type RedisMove,
  type RedisRule,
  type RedisSituation,
  savesDumps,
} from './situation.ts';
import { type Answering, NOBODY } from './snapshot.ts';

/** The shortest interval between koi's trial saves. Each one forks the server. */
const SAVE_EVERY: Duration = 5_000;

/**
 * Returns a move that sets the first of the `wanted` settings that has another value on the server, or undefined if
 * none is left. It skips settings that the server does not know, or that this call has tried. `explain` gives the log
 * message.
 */
export function correctSetting(
  situation: RedisSituation<Answering>,
  wanted: Iterable<readonly [string, string]>,
  explain?: (name: string) => string,
): RedisMove | undefined {
  return [...wanted]
    .filter(([name, value]) => (situation.server.config?.get(name) ?? value) !== value)
    .map(([name, value]) => once(situation, { kind: 'correct', name, value }, explain?.(name)))
    .find(Boolean);
}

function restoredSettingText(name: string): string {
  return `${name} was changed outside of koi, which controls this setting: koi is changing it back`;
}

/** Whether the server is configured to replicate from a server that is not koi's. */
function hasForeignSource(situation: RedisSituation<Answering>): boolean {
  const { server, invocation, settings, lastSource } = situation;
  const { source } = server;
  if (source === undefined || source.port === NOBODY.port) return false;
  if (source.port !== settings.port) return true;
  const addresses = invocation.members.map(({ address }) => address);
  // It may be a host whose address koi does not know at the moment.
  if (addresses.length === 0 || addresses.includes('')) return false;
  return ![...addresses, invocation.master?.address, lastSource].includes(source.address);
}

/**
 * Whether this replica of the last master has been a master itself since, without koi. That shows even if it is a
 * replica again, as after a drill in maintenance: a promotion starts a new stream, and makes Redis forget its link.
 */
function wasPromotedByHand(situation: RedisSituation<Answering>): boolean {
  const { server, invocation, clusterValue, promotion, loaded } = situation;
  if (!clusterValue?.followers.includes(invocation.host)) return false;
  if ((promotion?.epoch ?? 0) >= clusterValue.epoch) return false;
  if (server.source === undefined) return !invocation.isPromoted;
  if (server.formerEnd === 0n) return false;
  return !(server.isLinked || server.wasLinked || loaded || server.loading || server.copying);
}

export const UPKEEP_RULES: readonly RedisRule<Answering>[] = [
  {
    // The server accepts the old one, too, until it restarts. So clients and other hosts can change at their own pace.
    name: 'give-a-new-password',
    about: 'If the password in the file is new, the server accepts it too.',
    move: (situation) =>
      situation.password === 'new' ? once(situation, { kind: 'give-password' }) : undefined,
  },
  {
    name: 'note-a-writable-replica',
    about: 'If somebody has made a replica writable, koi notes that it may have writes of its own.',
    move: (situation) =>
      situation.server.isWritableReplica && !situation.mayHaveOwnWrites
        ? once(situation, { kind: 'note-origin', origin: 'clients' })
        : undefined,
  },
  {
    // Its offset counts its own writes, so it would seem to have the most data.
    name: 'note-a-promotion-by-hand',
    about:
      'If somebody has promoted a replica, its data do not count until it follows the master again.',
    move: (situation) =>
      !situation.hasForeignData && wasPromotedByHand(situation)
        ? once(situation, { kind: 'note-origin', origin: 'foreign' })
        : undefined,
  },
  {
    name: 'refuse-writes-if-cut-off',
    about:
      'Outside maintenance, a master with a connected replica in sync confirms writes only while it reaches one.',
    move: (situation) => {
      const { settings, server } = situation;
      const isAutomatic =
        settings.minReplicasToWrite === 0 && Number(server.config?.get(MIN_REPLICAS)) <= 1;
      if (!isAutomatic) return undefined;
      return (
        reachSilentReplica(situation) ??
        correctSetting(situation, [[MIN_REPLICAS, `${Number(awaitsReplica(situation))}`]])
      );
    },
  },
  {
    name: 'put-settings-back',
    about: 'If somebody has changed a setting that koi decides, koi puts it back.',
    move: (situation) =>
      correctSetting(
        situation,
        [...roleSettings(situation.settings, awaitsReplica(situation)), SURVIVE_FULL_DISK],
        restoredSettingText,
      ),
  },
  {
    // If this server refuses koi's password, somebody may have changed it on all of them, and the replicas' with it.
    name: 'put-the-login-back',
    about: 'If the server accepts the password, koi also puts back its login at the master.',
    move: (situation) => {
      const { password, probes, settings } = situation;
      const isAccepted =
        password !== 'new' && probes.client !== undefined && probes.client.failure === undefined;
      return isAccepted
        ? correctSetting(situation, loginSettings(settings), restoredSettingText)
        : undefined;
    },
  },
  {
    // Redis itself would turn its log on at its next start, and ignore the dump.
    name: 'turn-the-log-on',
    about: 'If the configuration has appendonly yes now, koi turns the log on.',
    move: (situation) => {
      const { server, wantsAof, settings } = situation;
      if (!wantsAof || server.loading !== undefined || hasRestartedWithOlderData(situation))
        return undefined;
      const why = `${settings.configuration} now has appendonly yes, so koi is turning on the append-only file`;
      return correctSetting(situation, [['appendonly', 'yes']], () => why);
    },
  },
  {
    name: 'note-where-the-data-are-from',
    about: "After a copy, koi notes whether the data are the cluster's or a foreign server's.",
    move: (situation) => {
      const { server, loaded, hasForeignData } = situation;
      if (hasForeignSource(situation)) {
        const hasCopied = server.isLinked || server.loading !== undefined;
        return hasCopied ? once(situation, { kind: 'note-origin', origin: 'foreign' }) : undefined;
      }
      // The master may have died before a status has seen the link.
      const hasFollowed = server.isLinked || (server.wasLinked && !hasForeignData);
      const isNews = hasFollowed && (loaded !== undefined || hasForeignData);
      return isNews ? once(situation, { kind: 'note-origin', origin: 'cluster' }) : undefined;
    },
  },
  {
    // Redis would keep those writes for ever, and a failover would make them count. A link proves that it can copy.
    name: 'drop-own-writes',
    about: 'A replica that may have writes of its own copies the master again.',
    move: (situation) => {
      const { server, mayHaveOwnWrites } = situation;
      const canCopy = server.isLinked && masterToFollow(situation) !== undefined;
      if (!mayHaveOwnWrites || server.isWritableReplica || !canCopy) return undefined;
      const why =
        "clients were able to write to this replica, so it will copy the master's data again";
      return once(situation, { kind: 'drop-history' }, why);
    },
  },
  {
    name: 'leave-a-foreign-master',
    about: "A server that follows one that is not koi's stops that.",
    move: (situation) => {
      const { source, loading } = situation.server;
      if (!hasForeignSource(situation) || loading !== undefined) return undefined;
      const why =
        `the server is replicating from ${source?.address} port ${source?.port}, which koi does not manage: ` +
        'koi is stopping that replication';
      return once(situation, { kind: 'follow', source: NOBODY }, why);
    },
  },
  {
    // A server notices that its disk is full, or has room again, only when it saves next, perhaps an hour later.
    name: 'save-to-try-the-disk',
    about: "If the disk's free space contradicts the last save, the server saves again.",
    move: (situation) => {
      const { server, memory, now } = situation;
      // An empty server must not replace its dump.
      const maySave =
        savesDumps(server) && server.hasKeys && !server.isSaving && server.loading === undefined;
      const isDue = memory.savedAt === undefined || now - memory.savedAt >= SAVE_EVERY;
      const seemsWrong = server.hasRoom === server.hasSaveFailed;
      // An election would wait for the fork.
      const mayWait = !situation.invocation.isSealing;
      const isWanted =
        maySave && isDue && seemsWrong && mayWait && !hasRestartedWithOlderData(situation);
      return isWanted ? once(situation, { kind: 'save' }) : undefined;
    },
  },
];
