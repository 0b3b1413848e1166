// Advises longer leases if hosts that were only paused or busy have cost a lease, or nearly so. No times help
// against a death, so whatever a death or a restart can explain does not count.
import { type Duration, describeDuration, type WallTime } from '@koi/lib/base/time';
import { failover, PRESETS, type PresetName } from '@koi/lib/config/timing-rules';
import { type Roster, uptimeNow } from '../choice/roster.ts';
import type { Decision } from '../facts/charter.ts';
import { CHANGE, type EventRule } from '../facts/rule-names.ts';
import { isChoice } from '../timeline/failovers.ts';
import { isTight } from './lease-reserve.ts';
import type { ViewSource } from './view-source.ts';

const { patient } = PRESETS;

/** The presets with long leases, the shorter one first. */
const LONG_PRESETS = ['virtual', 'patient'] as const;

/** Older setbacks say little about the hosts of today. */
const AGE_MAX: Duration = 7 * 86_400_000;

/** So many leaders within this time are more than an upgrade or a trial of failovers brings. */
const LEADERS_MIN = 5;
const LEADERS_WITHIN: Duration = 600_000;

/** The events that show that a runner reports. */
const HEARD: readonly EventRule[] = [
  CHANGE.leaseLost,
  CHANGE.failed,
  CHANGE.live,
  CHANGE.standby,
  CHANGE.master,
];

export interface AdviceSource extends Pick<ViewSource, 'roster' | 'options' | 'now' | 'wall'> {
  /** The timeline of this group of services. */
  readonly events: readonly Decision[];
  /** When the leaders of the timeline began, the oldest first. */
  readonly leaders: readonly WallTime[];
}

/** An incident that longer leases might have avoided. */
interface Setback {
  /** When it began. */
  readonly at: WallTime;
  readonly text: string;
}

/**
 * Returns advice to use a timing preset with longer leases, naming the newest incident that suggests it, such as a
 * nearly lost lease. Empty if there is nothing to advise.
 */
export function timesAdvice(source: AdviceSource): string {
  const { options, wall } = source;
  const { leaderLease, masterLease } = options.times;
  const preset = LONG_PRESETS.find(
    (name) => leaderLease < PRESETS[name].leaderLease || masterLease < PRESETS[name].masterLease,
  );
  if (preset === undefined) return '';
  const since = Math.max(wall - AGE_MAX, lastStart(source) + masterLease);
  const [newest] = [...lowLeases(source), ...shortAbsences(source), ...changingLeaders(source)]
    .filter(({ at }) => at > since)
    .toSorted((a, b) => b.at - a.at);
  if (newest === undefined) return '';
  return `${describeDuration(Math.max(0, wall - newest.at))} ago, ${newest.text}. ${remedyBy(preset)}`;
}

function remedyBy(preset: PresetName): string {
  const seconds = Math.round(failover(PRESETS[preset], 1).masterDies / 1_000);
  const advice = `If your hosts sometimes pause or are overloaded, use \`timing: ${preset}\``;
  return `${advice}: run \`koi-setup set-times ${preset}\`. A failover will then take about ${seconds} s`;
}

/** When the youngest runner started. Its host may have been dead at any time before. */
function lastStart({ roster, now, wall }: AdviceSource): WallTime {
  const heard = roster.all().filter((entry) => roster.heard(entry, now));
  return Math.max(...heard.map((entry) => wall - uptimeNow(entry, now)));
}

function lowsOf(roster: Roster) {
  return roster
    .all()
    .flatMap(({ name, report }) => (report?.leaseLow ? { name, ...report.leaseLow } : []));
}

/** The leases that have ended, or nearly so, by the runners' own account. */
function lowLeases({ roster, options, events, leaders }: AdviceSource): readonly Setback[] {
  const { masterLease } = options.times;
  return lowsOf(roster).flatMap(({ name, left, lowTime: at }) => {
    if (left > 0) {
      // The death of a leader uses up most of a lease, too.
      const isExplained = leaders.some((began) => Math.abs(began - at) < masterLease);
      if (isExplained || !isTight(left, masterLease)) return [];
      return { at, text: `${name} nearly lost its lease` };
    }
    // If no leader has learnt of it soon, the network or a majority was down.
    const isTold = events.some(
      (event) =>
        event.rule === CHANGE.leaseLost &&
        event.subject === name &&
        Math.abs(event.at - at) < patient.masterLease,
    );
    return isTold ? { at, text: `${name} lost its lease, although its host kept running` } : [];
  });
}

/** Masters that were replaced, and were back soon. One whose clock stood still has not seen its lease end. */
function shortAbsences({ events }: AdviceSource): readonly Setback[] {
  return events.filter(isChoice).flatMap(({ subject, epoch }) => {
    const own = events.filter((event) => event.subject === subject);
    const gone = own.findLast((event) => event.rule === CHANGE.notHeard && event.epoch === epoch);
    if (gone === undefined) return [];
    const back = own.find(({ number, rule }) => number > gone.number && HEARD.includes(rule));
    if (back === undefined || back.epoch === epoch || back.at - gone.at >= patient.masterLease)
      return [];
    return { at: gone.at, text: `${subject} lost its role, although it was back within seconds` };
  });
}

function changingLeaders({ leaders }: AdviceSource): readonly Setback[] {
  return leaders.flatMap((at, index) => {
    const last = leaders[index + LEADERS_MIN - 1];
    if (last === undefined || last - at > LEADERS_WITHIN) return [];
    const text = `the leader changed ${LEADERS_MIN} times within ${describeDuration(last - at)}`;
    return { at, text };
  });
}
