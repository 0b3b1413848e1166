// Converts the charter's reports of the changes of master from protobuf to the core's types and back.
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { Timestamp } from '@bufbuild/protobuf/wkt';
import type { Failover, FailoverSchema } from '@koi/gen/koi/cluster/v1/event_pb';
import type { WallTime } from '@koi/lib/base/time';
import { IN_SYNC_SETS_MAX } from '@koi/lib/protocol/in-sync-set';
import { groupFromWire, lostLeaseCodec } from '@koi/lib/protocol/wire-report';
import * as w from '@koi/lib/rpc/wire-table';
import { wallFromWire, wallToWire } from '@koi/lib/rpc/wire-value';
import {
  type DataReason,
  type DataReport,
  type FailoverView,
  REPORTS_MAX,
} from '../../core/facts/failover.ts';
import { EVENTS_IN_REPORT_MAX } from '../../core/timeline/incident-reports.ts';

/** More than a runner can report. */
const SERVICES_MAX = 1_024;

const moment = w.maybe<WallTime, Timestamp, ReturnType<typeof wallToWire>>({
  toWire: wallToWire,
  fromWire: wallFromWire,
});

const always = w.message('report', {
  epoch: w.count,
  fromEpoch: w.count,
  from: w.maybeName,
  to: w.maybeName,
  planned: w.flag,
  gap: w.maybe(w.duration),
  margin: w.text,
  cause: w.text,
  events: w.listOf(w.count, 2 * EVENTS_IN_REPORT_MAX),
});

const data = w.listOf(
  w.message('data_report', {
    service: w.serviceName,
    // A reason that this release does not know passes through unchanged.
    reason: {
      toWire: w.text.toWire,
      fromWire: (wire: string) => w.text.fromWire(wire) as DataReason,
    },
    check: w.text,
  } satisfies w.Table<DataReport>),
  2 * IN_SYNC_SETS_MAX,
);

const services = w.listOf(w.serviceName, SERVICES_MAX);

const report: w.Codec<FailoverView, Failover, MessageInitShape<typeof FailoverSchema>> = {
  toWire: (told) => ({
    ...always.toWire(told),
    detectedTime: wallToWire(told.detectedAt),
    demotedTime: moment.toWire(told.demotedAt),
    decidedTime: moment.toWire(told.decidedAt),
    promotedTime: moment.toWire(told.promotedAt),
    resumed: told.resumed === true,
    lostLease: lostLeaseCodec.toWire(told.lostLease),
    group: told.group ?? '',
    data: data.toWire(told.data ?? []),
    leftOut: services.toWire(told.leftOut ?? []),
  }),
  fromWire(wire, field) {
    const lostLease = lostLeaseCodec.fromWire(wire.lostLease, field);
    return {
      ...always.fromWire(wire),
      detectedAt: wallFromWire(wire.detectedTime),
      demotedAt: moment.fromWire(wire.demotedTime, field),
      decidedAt: moment.fromWire(wire.decidedTime, field),
      promotedAt: moment.fromWire(wire.promotedTime, field),
      ...(wire.resumed && { resumed: true }),
      ...(lostLease && { lostLease }),
      ...groupFromWire(wire.group, field),
      ...(wire.data.length > 0 && { data: data.fromWire(wire.data, field) }),
      ...(wire.leftOut.length > 0 && { leftOut: services.fromWire(wire.leftOut, field) }),
    };
  },
};

/** A later release may keep more reports. */
export const reportsCodec = w.listOf(report, 2 * REPORTS_MAX);
