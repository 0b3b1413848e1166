// Translates the checks, lags and progress of services between the cores' types and protobuf.
import {
  type Check as WireCheck,
  CheckResult as WireCheckResult,
} from '@koi/gen/koi/cluster/v1/service_pb';
import * as w from '../rpc/wire-table.ts';
import { enumCodec } from '../rpc/wire-value.ts';
import {
  CHECK_NAME_PATTERN,
  CHECKS_MAX,
  type Check,
  type CheckResult,
  LAGS_MAX,
} from './service-health.ts';

const check = w.message('check', {
  name: w.checked((name) => CHECK_NAME_PATTERN.test(name), 'is not the name of a check'),
  result: enumCodec<CheckResult, WireCheckResult>(WireCheckResult),
  text: w.text,
  age: w.maybe(w.duration),
});

export const checks = w.listOf<Check, WireCheck, ReturnType<typeof check.toWire>>(
  check,
  CHECKS_MAX,
);

export const lags = w.listOf(
  w.message('lag', { host: w.name, bytes: w.count, replayBytes: w.maybe(w.count) }),
  LAGS_MAX,
);

export const progress = w.maybe(
  w.message('progress', {
    text: w.text,
    doneBytes: w.maybe(w.count),
    totalBytes: w.maybe(w.count),
  }),
);

export const readings = w.message('readings', {
  service: w.serviceName,
  statusAge: w.needed(w.duration),
  checks,
  lags,
  progress,
});
