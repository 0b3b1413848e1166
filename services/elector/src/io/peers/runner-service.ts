// Serves the runner API (koi.runner.v1): receives the reports of runners and sends them assignments. If a
// runner has several sessions, the core decides which one counts (M7), and the others are ended with a reason.
import type { MessageInitShape } from '@bufbuild/protobuf';
import type { AttachRequest, AttachResponseSchema } from '@koi/gen/koi/runner/v1/runner_service_pb';
import { GROUPS_PROTOCOL, PROTOCOL, VERSION } from '@koi/lib/base/version';
import type { Assignment } from '@koi/lib/protocol/report';
import { assignmentToWire, groupFromWire, reportFromWire } from '@koi/lib/protocol/wire-report';
import { koiError } from '@koi/lib/rpc/errors';
import { countToWire, digestFromWire, nameFromWire } from '@koi/lib/rpc/wire-value';
import { type CallContext, type Caller, requireName } from '@koi/lib/server/caller';
import { type ServedStream, serveStream } from '@koi/lib/server/served-stream';
import type { Effect } from '../../core/facts/effect.ts';
import type { RunnerSession } from '../../core/facts/message.ts';
import { checkOrigin, NO_HELLO, noteRefusal, type StreamServiceOptions } from './peer-service.ts';

type Response = MessageInitShape<typeof AttachResponseSchema>;

/** The confirmation of a report. */
export type HeardReport = Omit<Extract<Effect, { kind: 'heard' }>, 'kind'>;

export type RunnerAttachments = ReturnType<typeof createRunnerService>;

/**
 * Creates the gRPC service that accepts runners' streams and feeds their reports to the core, with functions to answer
 * or refuse a runner. A newer assignment or acknowledgement replaces an unsent one.
 */
export function createRunnerService(options: StreamServiceOptions) {
  const { self, clock, feed, refusals, builds, outdated, excluded } = options;
  /** Keyed by runner, group and session: two sessions of one runner are two streams until the core refuses one. */
  const attached = new Map<string, ServedStream<Response>>();
  // A space can separate the parts, because none of them contains one.
  const keyOf = (runner: string, session: string, group = '') => `${runner} ${group} ${session}`;

  /** Checks a runner's Hello, registers its stream, and sends the Welcome. */
  function admit({ message }: AttachRequest, stream: ServedStream<Response>, caller: Caller) {
    if (message.case !== 'hello') throw koiError('REQUEST_INVALID', NO_HELLO);
    const hello = message.value;
    const runner = nameFromWire(hello.runner, 'hello.runner');
    const session = nameFromWire(hello.session, 'hello.session');
    const digest = digestFromWire(hello.digest, 'hello.digest');
    const ofGroup = groupFromWire(hello.group, 'hello.group');
    const newest = ofGroup.group === undefined ? PROTOCOL : GROUPS_PROTOCOL;
    checkOrigin(`runner ${runner}`, hello, self, newest);
    requireName(caller, 'runner', runner);
    excluded?.checkRunner(runner);
    outdated?.check({ role: 'runner', name: runner }, hello.version);
    const key = keyOf(runner, session, ofGroup.group);
    const earlier = attached.get(key);
    attached.set(key, stream);
    builds?.add(stream, { role: 'runner', name: runner }, hello);
    earlier?.refuse(koiError('STREAM_ENDED', 'a newer stream has replaced this one'));
    const welcome = { elector: self.name, protocol: PROTOCOL, version: VERSION };
    stream.send({ message: { case: 'welcome', value: welcome } });
    feed({ kind: 'runner-connected', runner, session, ...ofGroup, digest });
    return { runner, session, ...ofGroup };
  }

  function serve(requests: AsyncIterable<AttachRequest>, context: CallContext) {
    const { caller } = context;
    let attachment: RunnerSession | undefined;
    return serveStream<AttachRequest, Response>({
      requests,
      context,
      clock,
      onFirst(wire, stream) {
        attachment = noteRefusal(refusals, caller, () => admit(wire, stream, caller));
      },
      onMessage({ message }) {
        if (attachment === undefined || message.case !== 'report') return;
        excluded?.checkRunner(attachment.runner);
        feed({ kind: 'report', ...attachment, report: reportFromWire(message.value) });
      },
      onEnd(stream) {
        builds?.remove(stream);
        if (attachment === undefined) return;
        const key = keyOf(attachment.runner, attachment.session, attachment.group);
        // The runner is only lost with its current stream: not with one that was replaced, or that the core refused.
        if (attached.get(key) !== stream) return;
        attached.delete(key);
        feed({ kind: 'runner-lost', ...attachment });
      },
    });
  }

  return {
    implementation: { attach: serve },
    /** Sends an assignment, if the runner's session has a stream. `group` is absent for the services in no group. */
    assign(runner: string, assignment: Assignment, group?: string): void {
      const value = assignmentToWire(assignment);
      const stream = attached.get(keyOf(runner, assignment.session, group));
      stream?.send({ message: { case: 'assignment', value } }, 'assignment');
    },
    /** Confirms a report to its runner, without an assignment. */
    heard({ runner, session, group, number, fewer }: HeardReport): void {
      const value = { number: countToWire(number), fewer };
      const stream = attached.get(keyOf(runner, session, group));
      stream?.send({ message: { case: 'heard', value } }, 'heard');
    },
    refuse(runner: string, session: string, reason: string, group?: string): void {
      refusals.note(`runner ${runner}`, reason);
      const key = keyOf(runner, session, group);
      const stream = attached.get(key);
      attached.delete(key);
      stream?.refuse(koiError('SESSION_TAKEN', reason));
    },
    /** Sends the waiting messages of every stream, then ends it. */
    end() {
      for (const stream of attached.values()) stream.end();
    },
  };
}
