// Converts the charter and the elector's record from protobuf to the core's types and back.
import type { MessageInitShape } from '@bufbuild/protobuf';
import { RestartStep as WireRestartStep } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { type Event, EventKind, type EventSchema } from '@koi/gen/koi/cluster/v1/event_pb';
import {
  type CharterSchema,
  type Counter,
  type Charter as WireCharter,
  type Group as WireGroup,
  HomeStage as WireHomeStage,
  type ElectorRecord as WireRecord,
} from '@koi/gen/koi/election/v1/charter_pb';
import { PRESETS } from '@koi/lib/config/timing-rules';
import { HOMES_MAX } from '@koi/lib/protocol/bulletin';
import { EXCLUSIONS_MAX, type Exclusion, FINGERPRINT_PATTERN } from '@koi/lib/protocol/exclusion';
import {
  bootCodec,
  groupFromWire,
  inSyncSets,
  keptValues,
  lostLeaseCodec,
  rareCount,
} from '@koi/lib/protocol/wire-report';
import { koiError } from '@koi/lib/rpc/errors';
import * as w from '@koi/lib/rpc/wire-table';
import { boundedList, enumCodec, wallFromWire, wallToWire } from '@koi/lib/rpc/wire-value';
import {
  CHANGES_MAX,
  type Charter,
  DECISIONS_MAX,
  type Decision,
  type Home,
  type HomeStage,
  type EventKind as Kind,
  type Rejection,
  type Restart,
  type RestartStep,
  type Role,
  type Version,
} from '../../core/facts/charter.ts';
import type { ElectorRecord } from '../../core/facts/effect.ts';
import { grantReachOf } from '../../core/facts/lease-lengths.ts';
import {
  CHANGE,
  type EventRule,
  ruleNamed,
  type UnknownRule,
} from '../../core/facts/rule-names.ts';
import { isChoice } from '../../core/timeline/failovers.ts';
import { choiceReasonIn, lostLeaseIn, serviceIn } from './text-only-events.ts';
import { reportsCodec } from './wire-reports.ts';

/** How many names each list of a charter may have: also of runners that were forgotten long ago. */
export const NAMES_MAX = 4_096;

/** How many events a decoded charter may have: twice as many as this release remembers. */
export const EVENTS_MAX = 2 * (DECISIONS_MAX + CHANGES_MAX);

const names = w.listOf(w.name, NAMES_MAX);

const counters: w.Codec<Readonly<Record<string, number>>, readonly Counter[], object[]> = {
  toWire: (counts) =>
    Object.entries(counts).map(([runner, value]) => ({ runner, count: w.count.toWire(value) })),
  fromWire: (wire, field) =>
    Object.fromEntries(
      boundedList(wire, NAMES_MAX, field).map((counter) => [
        w.name.fromWire(counter.runner, `${field}.runner`),
        w.count.fromWire(counter.count, `${field}.count`),
      ]),
    ),
};

const eventKind: w.Codec<Kind, EventKind> = {
  toWire: (kind) => (kind === 'change' ? EventKind.CHANGE : EventKind.DECISION),
  // The oldest records have only decisions, and store no kind.
  fromWire: (kind) => (kind === EventKind.CHANGE ? 'change' : 'decision'),
};

/** Returns the codec for rule names. A name that this release does not know passes through unchanged. */
function ruleCodec<Known extends string>(): w.Codec<Known | UnknownRule, string> {
  return {
    toWire: w.text.toWire,
    fromWire: (wire) => ruleNamed<Known>(w.text.fromWire(wire)),
  };
}

/** The fields that only the events of certain rules have. */
type DetailField = 'lostLease' | 'service' | 'choiceReason' | 'silence' | 'impact';

const event = w.message('event', {
  number: w.count,
  term: w.count,
  epoch: w.count,
  kind: eventKind,
  subject: w.text,
  rule: ruleCodec<EventRule>(),
  text: w.text,
  rejected: w.listOf(
    w.message('rejection', {
      runner: w.text,
      rule: ruleCodec<Rejection['rule']>(),
      reason: w.text,
    } satisfies w.Table<Rejection>),
    NAMES_MAX,
  ),
} satisfies w.Table<Decision, 'at' | 'group' | DetailField>);

/** The fields that only some events have. */
const details = w.message('event', {
  lostLease: lostLeaseCodec,
  service: w.maybe(w.text),
  choiceReason: w.maybe(w.text),
  silence: w.maybe(w.duration),
  impact: w.maybe(w.text),
} satisfies w.Table<Pick<Decision, DetailField>>);

/** Adds the fields that only some events have. If an event was stored without them, they are parsed from its text. */
function withDetails(found: Decision, wire: Event): Decision {
  const { lostLease, service, choiceReason, silence, impact } = details.fromWire(wire);
  const { rule, text, subject, epoch } = found;
  const dated = silence === undefined ? found : { ...found, silence };
  if (rule === CHANGE.notHeard) return dated;
  if (impact !== undefined) return { ...found, impact };
  if (rule === CHANGE.leaseLost) return { ...dated, lostLease: lostLease ?? lostLeaseIn(text) };
  if (rule === CHANGE.inSync) return { ...found, service: service ?? serviceIn(text) };
  if (!isChoice(found)) return found;
  return { ...found, choiceReason: choiceReason ?? choiceReasonIn(text, subject, epoch) };
}

/** A decision or a change as an event of the timeline. */
export const decisionCodec: w.Codec<Decision, Event, MessageInitShape<typeof EventSchema>> = {
  toWire: (told) => ({
    ...event.toWire(told),
    ...details.toWire(told),
    eventTime: wallToWire(told.at),
    group: told.group ?? '',
  }),
  fromWire(wire) {
    const found = {
      ...event.fromWire(wire),
      at: wallFromWire(wire.eventTime),
      ...groupFromWire(wire.group, 'event.group'),
    };
    return withDetails(found, wire);
  },
};

export const versionCodec = w.message('version', {
  term: w.count,
  index: w.count,
} satisfies w.Table<Version>);

const role = {
  maintenanceAcknowledged: w.count,
  manual: w.flag,
  target: w.maybeName,
  forced: w.flag,
  returnTo: w.maybeName,
  master: w.maybeName,
  masterSession: w.maybeName,
  masterBoot: bootCodec,
  epoch: w.count,
  promotedIn: rareCount,
  stopped: names,
  recovery: counters,
  reconfigure: counters,
  runners: names,
  values: keptValues,
  inSync: inSyncSets,
};

const group = w.message('group', { name: w.name, ...role } satisfies w.Table<
  Role & { name: string }
>);

/** The name of a group, which is empty for the services in no group. */
const place: w.Codec<string, string> = {
  toWire: (name) => name,
  fromWire: (wire, field) => w.maybeName.fromWire(wire, field) ?? '',
};

const homes = w.listOf(
  w.message('home', {
    service: w.serviceName,
    group: place,
    from: place,
    stage: enumCodec<HomeStage, WireHomeStage>(WireHomeStage),
    number: w.count,
  } satisfies w.Table<Home>),
  HOMES_MAX,
);

const restart = w.message('restart', {
  number: w.count,
  group: w.maybeName,
  step: enumCodec<RestartStep, WireRestartStep>(WireRestartStep),
  left: names,
  done: names,
  failure: w.text,
  synced: w.listOf(w.serviceName, NAMES_MAX),
  reviews: w.flag,
} satisfies w.Table<Restart>);

/** A key's fingerprint, which may be empty. */
export const fingerprintCodec: w.Codec<string, string> = {
  toWire: (key) => key,
  fromWire(wire, field) {
    if (wire === '' || FINGERPRINT_PATTERN.test(wire)) return wire;
    throw koiError(
      'REQUEST_INVALID',
      `${field} must be a SHA-256 of 64 lower-case hexadecimal digits`,
    );
  },
};

const exclusions = w.listOf(
  w.message('exclusion', { host: w.name, key: fingerprintCodec } satisfies w.Table<Exclusion>),
  EXCLUSIONS_MAX,
);

/** The fields that only a group's view of the charter has. They are neither sent nor stored. */
type DerivedField = 'otherMasters' | 'seenBy';

const whole = w.message('charter', {
  version: w.needed(versionCodec),
  revision: w.count,
  electors: names,
  maintenance: w.flag,
  maintenanceChange: w.count,
  ...role,
  notified: w.maybe(w.count),
  decisions: w.listOf(decisionCodec, EVENTS_MAX),
} satisfies w.Table<
  Charter,
  'groups' | 'homes' | 'groupEpoch' | 'restart' | 'reports' | 'exclusions' | DerivedField
>);

export const charterCodec = {
  toWire: (charter: Charter): MessageInitShape<typeof CharterSchema> => ({
    ...whole.toWire(charter),
    groups: Object.entries(charter.groups ?? {}).map(([name, own]) =>
      group.toWire({ ...own, name }),
    ),
    reports: reportsCodec.toWire(charter.reports ?? []),
    homes: homes.toWire(charter.homes ?? []),
    exclusions: exclusions.toWire(charter.exclusions ?? []),
    groupEpoch: w.count.toWire(charter.groupEpoch ?? 0),
    ...(charter.restart && { restart: restart.toWire(charter.restart) }),
  }),
  fromWire: (wire: WireCharter): Charter => ({
    ...whole.fromWire(wire),
    ...(wire.groups.length > 0 && { groups: groupsFromWire(wire.groups) }),
    ...(wire.homes.length > 0 && { homes: homes.fromWire(wire.homes, 'charter.homes') }),
    ...(wire.reports.length > 0 && {
      reports: reportsCodec.fromWire(wire.reports, 'charter.reports'),
    }),
    ...(wire.exclusions.length > 0 && {
      exclusions: exclusions.fromWire(wire.exclusions, 'charter.exclusions'),
    }),
    ...(wire.restart && { restart: restart.fromWire(wire.restart) }),
    ...(wire.groupEpoch > 0n && {
      groupEpoch: w.count.fromWire(wire.groupEpoch, 'charter.group_epoch'),
    }),
  }),
};

function groupsFromWire(wire: readonly WireGroup[]): Charter['groups'] {
  const groups = boundedList(wire, NAMES_MAX, 'charter.groups').map(group.fromWire);
  return Object.fromEntries(groups.map(({ name, ...own }) => [name, own]));
}

/** P3: the reach that is assumed for a record that has none, as written by commit f2c254d. */
const ASSUMED_REACH = grantReachOf(PRESETS.default);

const kept = w.message('record', {
  grantedTerm: w.count,
  grantedTo: w.maybeName,
  charter: w.maybe(charterCodec),
  reach: w.maybe(
    w.message('reach', {
      binding: w.needed(w.duration),
      mastership: w.needed(w.duration),
    } satisfies w.Table<ElectorRecord['reach']>),
  ),
} satisfies w.Table<ElectorRecord>);

export const recordCodec = {
  toWire: kept.toWire,
  fromWire(wire: WireRecord): ElectorRecord {
    const { reach = ASSUMED_REACH, ...rest } = kept.fromWire(wire);
    return { ...rest, reach };
  },
};
