// Converts the messages between electors from protobuf to the core's form and back. A message whose body this
// release does not know still counts as heard.
import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  type Answer,
  type ConverseRequest,
  ConverseRequestSchema,
  type ConverseResponse,
  type ConverseResponseSchema,
  type Grant,
  type Heartbeat,
  type RelayedAssignment,
  type RelayedReport,
  type HostCondition as WireHostCondition,
  HttpReach as WireHttpReach,
  type Introduction as WireIntroduction,
  type Prospect as WireProspect,
  RefusalReason as WireRefusalReason,
} from '@koi/gen/koi/election/v1/election_service_pb';
import { BUILD, GROUPS_PROTOCOL, PROTOCOL } from '@koi/lib/base/version';
import { linkFaults } from '@koi/lib/protocol/wire-links';
import {
  assignmentFromWire,
  assignmentToWire,
  dataPosition,
  groupFromWire,
  reportFromWire,
  reportToWire,
  standstillFromWire,
  standstillToWire,
} from '@koi/lib/protocol/wire-report';
import * as w from '@koi/lib/rpc/wire-table';
import { boundedList, enumCodec, present } from '@koi/lib/rpc/wire-value';
import {
  DELIVERIES_MAX,
  type Deliveries,
  type HostCondition,
  type HttpReach,
} from '../../core/facts/host-condition.ts';
import {
  type Body,
  DURABLE_POSITIONS_MAX,
  type DurablePosition,
  type Introduction,
  type Message,
  type Prospect,
  type RefusalReason,
} from '../../core/facts/message.ts';
import { charterCodec, versionCodec } from './wire-charter.ts';

/** What this process is called, for introductions. */
export interface Identity {
  readonly cluster: string;
  readonly name: string;
}

export type ResponseInit = MessageInitShape<typeof ConverseResponseSchema>;

/** The table for a body of this kind. Protobuf has the kind as the case of a oneof. */
type BodyTable<Kind extends Body['kind'], Elsewhere extends string = never> = w.Table<
  Omit<Body & { kind: Kind }, 'kind' | Elsewhere>
>;

const reasons = enumCodec<RefusalReason, WireRefusalReason>(WireRefusalReason);
const reason = {
  toWire: reasons.toWire,
  /** A missing reason, or one that only a newer release knows, is a temporary refusal. */
  fromWire: (wire: WireRefusalReason): RefusalReason => reasons.find(wire) ?? 'bound',
};

const durablePosition = w.message('durable_position', {
  service: w.serviceName,
  host: w.name,
  epoch: w.count,
  position: dataPosition,
} satisfies w.Table<DurablePosition, 'group'>);

/** D9's positions in a message. If there are none, the core's form has no such field. */
const positions = {
  toWire: ({ durable = [] }: Pick<Introduction, 'durable'>) => ({
    durable: durable.map((one) => ({ ...durablePosition.toWire(one), group: one.group ?? '' })),
  }),
  fromWire(wire: Pick<WireIntroduction, 'durable'>): Pick<Introduction, 'durable'> {
    const durable = boundedList(wire.durable, DURABLE_POSITIONS_MAX, 'durable').map((one) => ({
      ...durablePosition.fromWire(one),
      ...groupFromWire(one.group, 'durable_position.group'),
    }));
    return durable.length === 0 ? {} : { durable };
  },
};

const introduction = w.message('introduction', {
  digest: w.digest,
  charter: w.maybe(charterCodec),
} satisfies w.Table<Introduction, 'durable'>);

const introducing = {
  toWire(told: Introduction, { cluster, name }: Identity) {
    const protocol = told.charter?.groups === undefined ? PROTOCOL : GROUPS_PROTOCOL;
    // An elector of 0.3.0 that has groups refuses a caller without `knowsGroups`.
    const process = { cluster, name, protocol, ...BUILD, knowsGroups: true };
    return {
      introduction: { ...process, ...introduction.toWire(told), ...positions.toWire(told) },
    };
  },
  fromWire(wire: { readonly introduction?: WireIntroduction | undefined }): Introduction {
    const told = present(wire.introduction, 'introduction');
    return { ...introduction.fromWire(told), ...positions.fromWire(told) };
  },
};

const sender = w.message('relayed_report', {
  runner: w.name,
  session: w.name,
  digest: w.digest,
} satisfies BodyTable<'relayed-report', 'group' | 'report'>);

const httpReach = enumCodec<HttpReach, WireHttpReach>(WireHttpReach);

const eventNumbers = w.listOf(w.count, DELIVERIES_MAX);

const condition = w.message('condition', {
  // An unknown value from a later release must not invalidate the whole heartbeat.
  http: { ...httpReach, fromWire: (wire: WireHttpReach) => httpReach.find(wire) ?? 'unset' },
  httpProblem: w.text,
  diskProblem: w.text,
  memoryProblem: w.maybe(w.text),
  clockProblem: w.maybe(w.text),
  linkFaults,
  stopping: w.maybe(w.flag),
  lacksReceiver: w.maybe(w.flag),
  slowWrite: w.maybe(w.duration),
  deliveries: w.maybe(
    w.message('deliveries', {
      sending: eventNumbers,
      sent: eventNumbers,
    } satisfies w.Table<Deliveries>),
  ),
} satisfies w.Table<HostCondition>);

const heartbeat = w.message('heartbeat', {
  leading: w.flag,
  term: w.count,
  round: w.count,
  condition: w.maybe<HostCondition, WireHostCondition, object>(condition),
} satisfies BodyTable<'heartbeat', 'standstill'>);

const grant = w.message('grant', {
  term: w.count,
  round: w.count,
  // Absent is not zero here: a master might be counted out too early (M2).
  residue: w.needed(w.duration),
  carriesCharter: w.flag,
  charter: w.maybe(charterCodec),
} satisfies BodyTable<'grant', 'durable'>);

const willingness = w.message('prospect', {
  probe: w.count,
  wouldGrant: w.flag,
  boundTo: w.maybeName,
  boundFor: w.duration,
  highestTerm: w.count,
} satisfies w.Table<Prospect, 'reason'>);

const prospect = {
  toWire: (told: Prospect) => ({
    ...willingness.toWire(told),
    ...(told.reason && { reason: reason.toWire(told.reason) }),
  }),
  fromWire: (wire: WireProspect): Prospect => ({
    ...willingness.fromWire(wire),
    reason: wire.wouldGrant ? undefined : reason.fromWire(wire.reason),
  }),
};

/** Converts the body of one kind of message. `fromWire` returns undefined if this release does not know the content. */
interface BodyCodec<Told extends Body> {
  toWire(body: Told, self: Identity): object;
  fromWire(wire: never, field: string): Omit<Told, 'kind'> | undefined;
}

const bodies: { readonly [Kind in Body['kind']]: BodyCodec<Extract<Body, { kind: Kind }>> } = {
  hello: introducing,
  welcome: introducing,
  heartbeat: {
    toWire: (body) => ({ ...heartbeat.toWire(body), ...standstillToWire(body.standstill) }),
    fromWire: (wire: Heartbeat, field) => ({
      ...heartbeat.fromWire(wire),
      standstill: standstillFromWire(wire, field),
    }),
  },
  heard: w.message('heard', { round: w.count, fewer: w.flag } satisfies BodyTable<'heard'>),
  election: w.message('election', { probe: w.count } satisfies BodyTable<'election'>),
  answer: {
    toWire: (body) => ({ prospect: prospect.toWire(body) }),
    fromWire: (wire: Answer) => prospect.fromWire(present(wire.prospect, 'answer.prospect')),
  },
  prospect,
  coordinator: w.message('coordinator', {
    term: w.count,
    round: w.count,
  } satisfies BodyTable<'coordinator'>),
  grant: {
    toWire: (body) => ({ ...grant.toWire(body), ...positions.toWire(body) }),
    fromWire: (wire: Grant) => ({ ...grant.fromWire(wire), ...positions.fromWire(wire) }),
  },
  refusal: w.message('refusal', {
    term: w.count,
    round: w.count,
    reason,
    boundTo: w.maybeName,
    boundFor: w.duration,
  } satisfies BodyTable<'refusal'>),
  resign: w.message('resign', { term: w.count } satisfies BodyTable<'resign'>),
  handover: w.message('handover', { term: w.count } satisfies BodyTable<'handover'>),
  store: w.message('store', { charter: w.needed(charterCodec) } satisfies BodyTable<'store'>),
  stored: w.message('stored', { version: w.needed(versionCodec) } satisfies BodyTable<'stored'>),
  'relayed-report': {
    toWire: ({ report, ...from }) => ({ ...from, report: reportToWire(report, from.runner) }),
    fromWire: (wire: RelayedReport) => ({
      ...sender.fromWire(wire),
      ...groupFromWire(wire.group, 'relayed_report.group'),
      report: reportFromWire(present(wire.report, 'relayed_report.report')),
    }),
  },
  'relayed-assignment': {
    toWire: ({ assignment, ...to }) => ({ ...to, assignment: assignmentToWire(assignment) }),
    fromWire(wire: RelayedAssignment) {
      const told = present(wire.assignment, 'relayed_assignment.assignment');
      const assignment = assignmentFromWire(told);
      const runner = w.name.fromWire(wire.runner, 'relayed_assignment.runner');
      const ofGroup = groupFromWire(wire.group, 'relayed_assignment.group');
      return assignment && { runner, assignment, ...ofGroup };
    },
  },
};

/** What protobuf calls a kind of message, as in `relayedReport`. */
function caseOf(kind: Body['kind']): string {
  return kind.replace(/-./, (start) => start.slice(1).toUpperCase());
}

/** Whether a message may go out on our own stream. Others are replies on the other elector's stream. */
export function isRequest({ kind }: Body): boolean {
  return Object.hasOwn(ConverseRequestSchema.field, caseOf(kind));
}

/**
 * Converts a message for another elector to protobuf. The result serves as a request or a response, which have the same
 * form.
 */
export function messageToWire({ term, hasCharter, body }: Message, self: Identity) {
  const codec: BodyCodec<Body> = bodies[body.kind];
  // TypeScript cannot see that the name and the value belong together.
  const message = { case: caseOf(body.kind) as never, value: codec.toWire(body, self) as never };
  return { term: w.count.toWire(term), hasCharter, message };
}

/** Converts another elector's request from protobuf. An unknown kind becomes an empty heartbeat. */
export function requestFromWire(wire: ConverseRequest): Message {
  return messageFromWire(wire, { kind: 'heartbeat', leading: false, term: 0, round: 0 });
}

/** Converts another elector's reply from protobuf. An unknown kind becomes an empty acknowledgement. */
export function responseFromWire(wire: ConverseResponse): Message {
  return messageFromWire(wire, { kind: 'heard', round: 0, fewer: false });
}

/** Converts a message from protobuf. `unknown` replaces a body that this release does not know. */
function messageFromWire(wire: ConverseRequest | ConverseResponse, unknown: Body): Message {
  const { case: name = '', value } = wire.message;
  const kind = name.replace(/[A-Z]/, (start) => `-${start.toLowerCase()}`) as Body['kind'];
  const codec: BodyCodec<Body> | undefined = bodies[kind];
  const told = codec?.fromWire(value as never, kind);
  const body = told === undefined ? unknown : ({ ...told, kind } as Body);
  return { term: w.count.fromWire(wire.term, 'term'), hasCharter: wire.hasCharter, body };
}
