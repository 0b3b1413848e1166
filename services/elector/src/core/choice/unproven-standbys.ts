// D15: no status runs during maintenance, so koi sees neither which commits a standby confirms, nor whether somebody
// replaces its data. The charter therefore lists each standby as unproven until it has been seen to catch up.
import type { InSyncSet, UnprovenStandby } from '@koi/lib/protocol/in-sync-set';
import type { ServiceReport } from '@koi/lib/protocol/report';
import type { RuleInput } from './rule-input.ts';

type Input = Pick<RuleInput, 'charter' | 'roster'>;

function reportOf(host: string, { service }: InSyncSet, { roster }: Input) {
  return roster.get(host)?.report?.services.find(({ name }) => name === service);
}

/** Whether a service reports as a primary, but without an incarnation, as scripts do. */
export function isPlainPrimary(service: ServiceReport | undefined): boolean {
  const { commits, position, incarnation } = service?.replication ?? {};
  return commits !== undefined && position === '' && incarnation === undefined;
}

/** Returns the set with only these unproven standbys. */
export function withUnproven(
  set: InSyncSet,
  primary: string,
  standbys: readonly UnprovenStandby[],
): InSyncSet {
  const { unproven: _, ...proven } = set;
  return standbys.length === 0 ? proven : { ...proven, unproven: { primary, standbys } };
}

/** Returns the in-sync sets for the start of maintenance, in which all standbys are unproven. */
export function setsInMaintenance(input: Input): readonly InSyncSet[] {
  const { master, inSync } = input.charter;
  // Without a master no commit is confirmed, so the positions that D9 has recorded stay complete.
  if (master === undefined) return inSync;
  return inSync.map((set) => {
    if (set.commits === 'off' || isPlainPrimary(reportOf(master, set, input))) return set;
    const hosts = [...new Set([...set.members, ...set.next])].filter((host) => host !== master);
    const standbys = hosts.map((host) => {
      // An existing entry stays: the running server may have started with replaced data during the last maintenance.
      const earlier = set.unproven?.standbys.find((one) => one.host === host);
      if (earlier !== undefined) return earlier;
      return { host, incarnation: reportOf(host, set, input)?.replication?.incarnation };
    });
    return withUnproven(set, master, standbys);
  });
}

/** Returns the hosts that have not been seen to catch up since maintenance. */
export function unprovenHosts({ unproven }: InSyncSet): readonly string[] {
  return unproven?.standbys.map(({ host }) => host) ?? [];
}

/**
 * Returns the hosts among `sealed` whose seals do not count, because they are unproven and their servers were restarted
 * after the maintenance began. Returns none if the primary of that time has sealed too, since it has every commit.
 */
export function doubtedAmong(
  sealed: readonly string[],
  set: InSyncSet,
  input: Input,
): readonly string[] {
  if (set.unproven === undefined || sealed.includes(set.unproven.primary)) return [];
  const hasKeptRunning = ({ host, incarnation }: UnprovenStandby) =>
    incarnation !== undefined &&
    incarnation === reportOf(host, set, input)?.replication?.incarnation;
  return set.unproven.standbys
    .filter((standby) => sealed.includes(standby.host) && !hasKeptRunning(standby))
    .map(({ host }) => host);
}
