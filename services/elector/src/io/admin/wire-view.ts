// Converts the core's views to protobuf. Electors never read them, so there is no way back.
import {
  create,
  type DescField,
  type DescMessage,
  type MessageInitShape,
  type MessageShape,
  ScalarType,
} from '@bufbuild/protobuf';
import { DurationSchema, TimestampSchema } from '@bufbuild/protobuf/wkt';
import { type Cluster, ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { countToWire, durationToWire, wallToWire } from '@koi/lib/rpc/wire-value';
import type { ClusterView, RunnerView } from '../../core/facts/view.ts';
import { groupWarnings } from '../../core/views/cluster-view.ts';
import { emptinessWarnings } from '../../core/views/host-warnings.ts';
import { verdictOf, wholeVerdictOf } from '../../core/views/verdict.ts';
import type { PeerBuilds } from '../peers/peer-builds.ts';
import type { CertificateDates } from './certificate-dates.ts';
import type { UnfilledFields } from './unfilled-fields.ts';

/**
 * Converts a view to a protobuf message of this schema, field by field. Fields have the same names in both forms,
 * except for moments: `at` and `promotedAt` become `event_time` and `promoted_time`. Other fields of the view are left
 * out. If the view lacks a field of the schema, the compiler names it.
 */
export function viewToWire<Schema extends DescMessage, View extends object>(
  schema: Schema,
  view: View & NoInfer<Record<UnfilledFields<MessageShape<Schema>, View>, unknown>>,
): MessageShape<Schema> {
  return messageToWire(schema, view);
}

function messageToWire<Schema extends DescMessage>(
  schema: Schema,
  view: object,
): MessageShape<Schema> {
  const fields = schema.fields.map((field) => {
    const value = valueIn(view, field.localName);
    const wire = Array.isArray(value)
      ? value.map((one) => valueToWire(field, one))
      : valueToWire(field, value);
    return [field.localName, wire];
  });
  return create(schema, Object.fromEntries(fields) as MessageInitShape<Schema>);
}

function valueIn(view: object, name: string): unknown {
  const value: unknown = Reflect.get(view, name);
  if (value !== undefined || !name.endsWith('Time')) return value;
  return Reflect.get(view, name.replace(/Time$/, 'At')) ?? Reflect.get(view, 'at');
}

/** Converts the value of a field, or one element of a list. */
function valueToWire({ message, enum: enumType, scalar }: DescField, value: unknown): unknown {
  if (value === undefined) return undefined;
  if (message?.typeName === DurationSchema.typeName) return durationToWire(Number(value));
  if (message?.typeName === TimestampSchema.typeName) return wallToWire(Number(value));
  if (message !== undefined) return messageToWire(message, Object(value));
  if (enumType !== undefined) {
    const name = String(value).replaceAll('-', '_').toUpperCase();
    return enumType.values.find(({ localName }) => localName === name)?.number;
  }
  return scalar === ScalarType.UINT64 ? countToWire(Number(value)) : value;
}

/**
 * Converts the view of the cluster to protobuf. Adds the verdicts, the groups' warnings, and what the core does not
 * know: the daemons' builds, and the expiry of their certificates.
 */
export function clusterToWire(
  name: string,
  view: ClusterView,
  certificates?: CertificateDates,
  builds?: PeerBuilds,
): Cluster {
  const connectionOf = (role: 'elector' | 'runner', node: string) => ({
    certificateExpiry: certificates?.expiryOf({ role, name: node }),
    build: builds?.of({ role, name: node }),
  });
  return viewToWire(ClusterSchema, {
    ...view,
    name,
    verdict: wholeVerdictOf(view),
    ungroupedVerdict: verdictOf(view),
    electors: view.electors.map(({ standstill, ...elector }) => ({
      ...elector,
      ...connectionOf('elector', elector.name),
      longestAway: standstill?.longest,
      sinceAway: standstill?.since,
    })),
    runners: view.runners.map((runner) => ({
      ...withReport(runner),
      ...connectionOf('runner', runner.name),
    })),
    groups: view.groups?.map((group) => ({
      ...group,
      verdict: verdictOf(group),
      // A host has one certificate, which the cluster's own list of runners shows.
      runners: group.runners.map((runner) => ({
        ...withReport(runner),
        ...connectionOf('runner', runner.name),
        certificateExpiry: undefined,
      })),
    })),
    warnings: [
      ...(certificates?.warnings() ?? []),
      ...(view.warnings ?? []),
      ...groupWarnings(view),
      ...emptinessWarnings(view),
    ],
  });
}

/** Merges a runner and its last report, which are one message in protobuf. */
function withReport({ report, ...runner }: RunnerView) {
  const { standstill, failures = [] } = report ?? {};
  return {
    ...report,
    ...runner,
    ...(runner.state === 'disconnected' && { fenceHook: undefined, watchdog: undefined }),
    longestAway: standstill?.longest,
    // The report has the time since the standstill as of its sending, so the report's age is added.
    sinceAway: standstill && standstill.since + (runner.reportAge ?? 0),
    failures: failures.map((failure) => ({ ...failure, runner: runner.name })),
  };
}
