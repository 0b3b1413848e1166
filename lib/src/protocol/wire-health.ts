// Translates the checks and readings of services between the cores' types and protobuf.
import {
  type Check as WireCheck,
  CheckResult as WireCheckResult,
  type Lag as WireLag,
  Prevents as WirePrevents,
} from '@koi/gen/koi/cluster/v1/service_pb';
import type { Readings as WireReadings } from '@koi/gen/koi/runner/v1/runner_service_pb';
import * as w from '../rpc/wire-table.ts';
import { enumCodec } from '../rpc/wire-value.ts';
import {
  CHECK_NAME_PATTERN,
  CHECKS_MAX,
  type Check,
  type CheckResult,
  LAGS_MAX,
  type Lag,
  type Prevented,
  type Progress,
  type Readings,
  type ScriptRule,
  type Takeover,
} from './service-health.ts';

export const checkResult = enumCodec<CheckResult, WireCheckResult>(WireCheckResult);

const prevented = enumCodec<Prevented, WirePrevents>(WirePrevents);

/** The codec for what a check prevents. A value of a later release counts as none. */
export const prevents = {
  toWire: (value: Prevented | undefined) =>
    value ? prevented.toWire(value) : WirePrevents.UNSPECIFIED,
  fromWire: prevented.find,
};

const check = w.message('check', {
  name: w.checked((name) => CHECK_NAME_PATTERN.test(name), 'is not the name of a check'),
  result: checkResult,
  text: w.text,
  age: w.maybe(w.duration),
  untried: w.rareFlag,
  prevents,
} satisfies w.Table<Check>);

export const checks = w.listOf<Check, WireCheck, ReturnType<typeof check.toWire>>(
  check,
  CHECKS_MAX,
);

const lag = w.message('lag', {
  host: w.name,
  bytes: w.count,
  replayBytes: w.maybe(w.count),
  delay: w.maybe(w.duration),
} satisfies w.Table<Lag>);

export const lags = w.listOf<Lag, WireLag, ReturnType<typeof lag.toWire>>(lag, LAGS_MAX);

export const progress = w.maybe(
  w.message('progress', {
    text: w.text,
    doneBytes: w.maybe(w.count),
    totalBytes: w.maybe(w.count),
  } satisfies w.Table<Progress>),
);

export const takeover = w.maybe(
  w.message('takeover', {
    backlog: w.needed(w.duration),
    promotion: w.needed(w.duration),
    text: w.text,
  } satisfies w.Table<Takeover>),
);

/** The most rules accepted for one service. This release sends two. */
const RULES_MAX = 16;

export const rules = w.listOf(
  w.message('rule', { action: w.word, rule: w.text } satisfies w.Table<ScriptRule>),
  RULES_MAX,
);

const serviceReadings = w.message('readings', {
  service: w.serviceName,
  statusAge: w.needed(w.duration),
  checks,
  lags,
  progress,
  takeover,
  rules: w.orMissing(rules, []),
} satisfies w.Table<Readings>);

/** Returns the protobuf codec for a list of the health readings of at most `max` services. */
export function readingsUpTo(max: number) {
  type Init = ReturnType<typeof serviceReadings.toWire>;
  return w.listOf<Readings, WireReadings, Init>(serviceReadings, max);
}
