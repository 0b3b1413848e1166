// Everything that a common rule may look at, and the questions that several rules ask about it.

import type { CallFacts } from '../../facts/call-memory.ts';
import type { InSync } from '../../facts/invocation.ts';
import { isReadReplica } from '../../rules/read-replica.ts';
import { type ClusterIdentity, valueText } from '../../stored/stored-value.ts';
import type { CommonMemory, StepOutcome } from './agent-memory.ts';
import type { Dbms } from './dbms.ts';
import type { CommonSnapshot, RoleChange, Server, Standby } from './snapshot.ts';
import type { CommonStep } from './step.ts';

/** What a rule knows besides the snapshot. */
export interface Context extends CallFacts<CommonMemory> {
  readonly dbms: Dbms;
  /** Undefined if there has been no primary yet. */
  readonly clusterIdentity: ClusterIdentity | undefined;
  readonly inSync: InSync;
}

export interface Situation<Kind extends Server = Server> extends CommonSnapshot, Context {
  readonly server: Kind;
}

export type OutcomeOf<Kind> = StepOutcome & { readonly step: Extract<CommonStep, { kind: Kind }> };

/**
 * Returns the outcomes of the call's steps of one common kind, oldest first. Its other steps may be the database's own,
 * whose types are not known here.
 */
export function outcomesOf<Kind extends CommonStep['kind']>(
  { memory }: Context,
  kind: Kind,
): readonly OutcomeOf<Kind>[] {
  return memory.outcomes.filter(
    (outcome): outcome is OutcomeOf<Kind> => outcome.step.kind === kind,
  );
}

/** Returns the outcome of the present call's last step of this kind, or undefined if it has taken none. */
export function lastOutcome<Kind extends CommonStep['kind']>(
  situation: Context,
  kind: Kind,
): OutcomeOf<Kind> | undefined {
  return outcomesOf(situation, kind).at(-1);
}

/** Whether somebody other than koi has made the data writable. Changes written since then do not count (A8). */
export function isChangedByHand({ data }: Situation): boolean {
  const { state, role, history } = data.mark;
  if (role === 'by-hand') return true;
  if (!data.wereWritable) return false;
  if (role === 'standby' || state === 'rewound') return true;
  return history !== undefined && data.history !== undefined && data.history > history;
}

/** Whether a standby's position may hide own or lost commits. After an accepted loss, its data count as they are. */
export function awaitsComparison(situation: Situation): boolean {
  const { server, inSync, invocation } = situation;
  const standby = server.kind === 'silent' ? server.standby : server;
  if (standby?.kind !== 'standby' || !standby.isInDoubt || isChangedByHand(situation)) return false;
  return inSync.members.some((member) => member !== invocation.host);
}

/** D7: whether an administrator has accepted that this host continues alone, with the data that it has. */
function continuesAloneAfterLoss({ inSync, invocation }: Situation): boolean {
  const { members } = inSync;
  return members.length === 1 && members[0] === invocation.host && invocation.needed === undefined;
}

/**
 * Returns the host from which a standby must fetch commits that it may have lost, before it can seal. Undefined if it
 * need not wait.
 */
export function awaitedSource(situation: Situation): string | undefined {
  const { server, invocation, inSync } = situation;
  if (server.kind !== 'standby' || !invocation.isSealing || inSync.commits === 'off')
    return undefined;
  return continuesAloneAfterLoss(situation) ? undefined : server.mayLackFrom;
}

/**
 * Whether the data are due for a rewind: somebody other than koi has made them writable, and another host is master.
 */
export function awaitsRewind(situation: Situation): boolean {
  return isChangedByHand(situation) && situation.invocation.master !== undefined;
}

/**
 * Whether koi has already begun to change the server's role to `to` in this epoch, so that this call continues the
 * change (A6).
 */
export function resumesChange(
  { server, data, invocation }: Situation,
  to: RoleChange['to'],
): boolean {
  const begun = server.kind === 'standby' ? server.roleChange : undefined;
  return begun?.to === to && begun.epoch === invocation.epoch && data.mark.role === 'primary';
}

/** Whether koi has not taken over the server yet. Such a server continues as it is, whatever koi does. */
export function isForeign({ data, isConfigured }: CommonSnapshot): boolean {
  return data.mark.state === 'none' || (data.mark.state === 'first' && !isConfigured);
}

/**
 * Whether koi's server may accept writes: its promotion has begun, it is a primary, or it does not answer and was last
 * writable. A server that koi has not taken over counts only once a promotion has begun.
 */
export function mayTakeWrites(snapshot: CommonSnapshot): boolean {
  const { server, data, hasPromotionBegun } = snapshot;
  if (hasPromotionBegun) return true;
  if (isForeign(snapshot)) return false;
  return server.kind === 'primary' || (server.kind === 'silent' && data.wereWritable);
}

/** Whether the server is a standby, with or without a session. */
export function isStandby({ server }: Situation): boolean {
  return server.kind === 'standby' || (server.kind === 'silent' && server.standby !== undefined);
}

/**
 * Whether the administrator allows a promotion that may lose commits: the setting `accept-loss` names the last
 * primary's history.
 */
export function acceptsLoss({ clusterIdentity, invocation }: Situation): boolean {
  return clusterIdentity !== undefined && invocation.acceptedLoss === clusterIdentity.history;
}

/**
 * Whether this is a read replica whose replay is paused or delayed on purpose. Rules then neither wait for the replay
 * nor check its progress.
 */
export function isHeldBack({ invocation, server }: Situation<Standby>): boolean {
  return isReadReplica(invocation) && (server.isPaused || server.isDelaying === true);
}

/** The text that a primary stores in the cluster. */
export function valueToStore(identity: ClusterIdentity, { dbms, invocation }: Context): string {
  return dbms.numbersByEpoch ? identity.database : valueText(identity, invocation);
}
