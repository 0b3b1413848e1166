// Serves the election API (koi.election.v1): receives the messages of other electors and sends our replies on
// their streams. The hello at the start of a stream is checked, and a mismatch is refused with both values.
import type { ConverseRequest } from '@koi/gen/koi/election/v1/election_service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { quoted } from '@koi/lib/base/escape-control-characters';
import type { Clock, Duration } from '@koi/lib/base/time';
import { GROUPS_PROTOCOL, PROTOCOL } from '@koi/lib/base/version';
import { koiError } from '@koi/lib/rpc/errors';
import { nameFromWire, present } from '@koi/lib/rpc/wire-value';
import { type CallContext, type Caller, describeCaller, requireName } from '@koi/lib/server/caller';
import type { RefusalLog } from '@koi/lib/server/refusal-log';
import { type ServedStream, serveStream } from '@koi/lib/server/served-stream';
import type { Input } from '../../core/facts/input.ts';
import type { Body, Message } from '../../core/facts/message.ts';
import { type Identity, messageToWire, type ResponseInit, requestFromWire } from '../wire/wire.ts';
import type { ExcludedHosts } from './excluded-hosts.ts';
import type { OutdatedPeers } from './outdated-peers.ts';
import type { PeerBuilds } from './peer-builds.ts';
import { outboxKind } from './peer-link.ts';

export const NO_HELLO = 'the first message of a stream must be a Hello';

/** P1: what an elector may say that is not in our list: it may be about to join or leave the list. */
const UNLISTED_MAY_SEND: readonly Body['kind'][] = ['hello', 'heartbeat', 'election', 'stored'];

/** What the services for electors and for runners both need. */
export interface StreamServiceOptions {
  readonly self: Identity;
  readonly clock: Clock;
  readonly feed: (input: Input) => void;
  readonly refusals: Pick<RefusalLog, 'note'>;
  readonly builds?: PeerBuilds;
  readonly outdated?: OutdatedPeers;
  readonly excluded?: ExcludedHosts;
}

export interface PeerServiceOptions extends StreamServiceOptions {
  /** If a caller was silent for this long, another one of the same name may replace it. */
  readonly nameHeldFor: Duration;
  /** The names in the elector list. */
  readonly electors: readonly string[];
}

type Stream = ServedStream<ResponseInit>;

export type PeerService = ReturnType<typeof createPeerService>;

/**
 * Creates the gRPC service that accepts other electors' streams and feeds their messages to the core, with functions to
 * reply and to end the streams.
 */
export function createPeerService(options: PeerServiceOptions) {
  const { self, clock, feed, refusals, electors, builds, outdated, excluded } = options;
  const callers = new Map<string, Stream>();

  /**
   * Checks the hello of a caller, and registers its stream, which ends an earlier one of that name. Returns the
   * caller's name, or throws if it is refused.
   */
  function admit({ message }: ConverseRequest, stream: Stream, caller: Caller): string {
    if (message.case !== 'hello') throw koiError('REQUEST_INVALID', NO_HELLO);
    const introduction = present(message.value.introduction, 'hello.introduction');
    const name = nameFromWire(introduction.name, 'introduction.name');
    checkOrigin(`the caller ${name}`, introduction, self, GROUPS_PROTOCOL);
    if (name === self.name) {
      throw koiError(
        'NAME_MISMATCH',
        `the caller and the elector it called are both named ${name}: ` +
          'correct the name or the address in one configuration',
      );
    }
    requireName(caller, 'elector', name);
    outdated?.check({ role: 'elector', name }, introduction.version);
    const earlier = callers.get(name);
    if (earlier !== undefined && clock.now() - earlier.lastHeard < options.nameHeldFor) {
      throw koiError(
        'NAME_TAKEN',
        `an elector named ${name} is already connected to ${self.name}. After a network outage, this is just ` +
          'its own earlier connection, which will close by itself. If this continues, give each elector a unique name',
      );
    }
    callers.set(name, stream);
    builds?.add(stream, { role: 'elector', name }, introduction);
    earlier?.refuse(koiError('STREAM_ENDED', 'a newer stream has replaced this one'));
    return name;
  }

  function serve(requests: AsyncIterable<ConverseRequest>, context: CallContext) {
    const { caller } = context;
    let name = '';
    const take = (said: Message): void => {
      noteRefusal(refusals, caller, () => excluded?.checkElector(name, said.body));
      const message = electors.includes(name) ? said : filterUnlistedMessage(said);
      if (message !== said) {
        const { kind } = said.body;
        const what = kind === 'heartbeat' ? 'heartbeat of a leader' : kind;
        const text = `elector ${name} is not in the elector list: its ${what} is ignored`;
        refusals.note(describeCaller(caller), text);
      }
      feed({ kind: 'message', from: name, message });
    };
    return serveStream<ConverseRequest, ResponseInit>({
      requests,
      context,
      clock,
      onFirst(wire, stream) {
        const message = requestFromWire(wire);
        name = noteRefusal(refusals, caller, () => admit(wire, stream, caller));
        take(message);
      },
      onMessage: (wire) => take(requestFromWire(wire)),
      onEnd(stream) {
        builds?.remove(stream);
        if (callers.get(name) === stream) callers.delete(name);
      },
    });
  }

  return {
    implementation: { converse: serve },
    /** Sends a reply on an elector's stream. Returns false if it has none. */
    reply(to: string, message: Message): boolean {
      const stream = callers.get(to);
      return stream?.send(messageToWire(message, self), outboxKind(message.body)) ?? false;
    },
    /** Sends the waiting messages of every stream, then ends it. */
    end() {
      for (const stream of callers.values()) stream.end();
    },
  };
}

/**
 * P1: filters a message from an elector that is not in our list. Returns it unchanged if such an elector may send it,
 * otherwise an empty heartbeat, which only shows that the sender is alive.
 */
export function filterUnlistedMessage(message: Message): Message {
  const { body } = message;
  const leads = body.kind === 'heartbeat' && body.leading;
  if (UNLISTED_MAY_SEND.includes(body.kind) && !leads) return message;
  return { ...message, body: { kind: 'heartbeat', leading: false, term: 0, round: 0 } };
}

/** Calls `admit`, and returns its result. If it throws, logs why the caller is refused, and rethrows. */
export function noteRefusal<Result>(
  refusals: Pick<RefusalLog, 'note'>,
  caller: Caller,
  admit: () => Result,
): Result {
  try {
    return admit();
  } catch (error) {
    refusals.note(describeCaller(caller), messageOf(error));
    throw error;
  }
}

/**
 * Throws if a daemon belongs to another cluster or speaks an unsupported protocol. The error names both values. `who`:
 * as in "runner a".
 */
export function checkOrigin(
  who: string,
  { cluster, protocol }: { readonly cluster: string; readonly protocol: number },
  self: Identity,
  newest = PROTOCOL,
): void {
  if (cluster !== self.cluster) {
    throw koiError(
      'CLUSTER_MISMATCH',
      `elector ${self.name} belongs to cluster "${self.cluster}", but ${who} belongs to ${quoted(cluster)}: ` +
        'correct the cluster name in one configuration',
    );
  }
  if (protocol < PROTOCOL || protocol > newest) {
    throw koiError(
      'PROTOCOL_MISMATCH',
      `elector ${self.name} uses protocol ${PROTOCOL}, but ${who} uses ${protocol}: ` +
        'install the same version of koi on both hosts',
    );
  }
}
