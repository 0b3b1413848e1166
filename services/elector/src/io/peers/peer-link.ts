// Our stream to one other elector: it carries our requests and returns that elector's replies. The core sends
// the hello, as its reaction to `peer-connected`.
import {
  type ConverseResponse,
  ElectionService,
} from '@koi/gen/koi/election/v1/election_service_pb';
import { quoted } from '@koi/lib/base/escape-control-characters';
import { describeOutdated, isOutdated } from '@koi/lib/base/version';
import type { SentenceLog } from '@koi/lib/log/log-throttle';
import { koiError } from '@koi/lib/rpc/errors';
import { Link, type LinkOptions } from '@koi/lib/rpc/link';
import type { Input } from '../../core/facts/input.ts';
import type { Body, Message } from '../../core/facts/message.ts';
import { type Identity, messageToWire, responseFromWire } from '../wire/wire.ts';

type Dialling = Pick<LinkOptions<never, never>, 'clock' | 'reconnect' | 'tls'>;

export interface PeerLinkOptions extends Dialling {
  readonly self: Identity;
  readonly peer: { readonly name: string; readonly address: string };
  readonly feed: (input: Input) => void;
  /** Called at each failed attempt, so it should drop repetitions. */
  readonly log: Pick<SentenceLog, 'info' | 'warn'>;
}

export type PeerLink = ReturnType<typeof createPeerLink>;

/**
 * Creates our reconnecting stream to another elector. Once started, it feeds that elector's replies and the stream's
 * state to the core.
 */
export function createPeerLink(options: PeerLinkOptions) {
  const { self, feed, log } = options;
  const { name: peer, address } = options.peer;
  let welcomed = false;
  const link = new Link({
    ...options,
    address,
    method: ElectionService.method.converse,
    onOpen() {
      welcomed = false;
      feed({ kind: 'peer-connected', peer });
    },
    onMessage(wire) {
      if (!welcomed) checkWelcome(wire, peer, self);
      welcomed = true;
      feed({ kind: 'message', from: peer, message: responseFromWire(wire) });
    },
    onLost: () => feed({ kind: 'peer-lost', peer }),
    onTrouble(text, refused) {
      const sentence = `no connection to elector ${peer} (${address}): ${text}`;
      log[refused ? 'warn' : 'info'](sentence, {}, () => link.open);
    },
  });
  return Object.assign(link, {
    peer,
    /** Sends a message now. While the link is down it is lost, as on any network. */
    say(message: Message): void {
      if (link.open) link.send(messageToWire(message, self), outboxKind(message.body));
    },
  });
}

/**
 * Throws unless the first reply is a Welcome from the expected elector, with a version that is not outdated. A grant
 * counts as the vote of the elector that was dialled, so no other elector may answer.
 */
function checkWelcome({ message }: ConverseResponse, peer: string, self: Identity): void {
  const welcome = message.case === 'welcome' ? message.value.introduction : undefined;
  if (welcome === undefined) {
    throw koiError('REQUEST_INVALID', 'the first message of an elector must be a Welcome');
  }
  if (isOutdated(welcome.version))
    throw koiError('PROTOCOL_MISMATCH', describeOutdated(`elector ${peer}`, welcome.version));
  if (welcome.cluster === self.cluster && welcome.name === peer) return;
  throw koiError(
    'NAME_MISMATCH',
    `it is ${quoted(welcome.name)} of cluster ${quoted(welcome.cluster)}, ` +
      `not ${peer} of "${self.cluster}": correct its address in the elector list`,
  );
}

/** Messages that are worthless once a newer one of their kind exists. */
const REPLACEABLE: readonly Body['kind'][] = ['heartbeat', 'coordinator', 'store', 'heard'];

/**
 * Returns the key under which a newer message replaces an unsent one. A relayed message replaces only those about the
 * same runner. Undefined for messages that are never replaced, above all grants and resignations: they are sent, or
 * their stream ends (PROTOCOL.md, outboxes).
 */
export function outboxKind(body: Body): string | undefined {
  if ('runner' in body) return `${body.kind} ${body.runner} ${body.group ?? ''}`;
  return REPLACEABLE.includes(body.kind) ? body.kind : undefined;
}
