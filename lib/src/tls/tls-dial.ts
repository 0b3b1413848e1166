// Starts TLS on a connected socket and checks the other side, or explains in a sentence why that failed.
import type { Socket } from 'node:net';
import { connect, type TLSSocket } from 'node:tls';
import { keyFingerprint } from './key-fingerprint.ts';
import { describeDialError, type Expected, judgePeer } from './peer-verdict.ts';
import { ALPN_PROTOCOLS, type TlsMaterial } from './tls-files.ts';

export interface DialTls {
  readonly cluster: string;
  /** Returns the current certificates for each new connection. */
  readonly material: () => TlsMaterial;
  readonly expected: Expected;
  /** Returns why the expected peer is refused nevertheless, given the fingerprint of its key. */
  readonly objectionTo?: (key: string) => string | undefined;
}

/**
 * Starts TLS as a client on a connected socket, and resolves to the TLS socket if the server is the expected peer.
 * Otherwise rejects with a sentence, and destroys the socket.
 */
export function startClientTls(socket: Socket, dial: DialTls): Promise<TLSSocket> {
  return new Promise((resolve, reject) => {
    const secured = connect({
      socket,
      secureContext: dial.material().context,
      ALPNProtocols: ALPN_PROTOCOLS,
      // The certificate is checked below, by the name in it. The address of a host proves nothing here.
      rejectUnauthorized: false,
      checkServerIdentity: () => undefined,
    });
    const fail = (text: string, cause?: Error) => {
      secured.destroy();
      reject(new Error(text, { cause }));
    };
    const failed = (error: Error) => fail(describeDialError(error), error);
    const closed = () => fail('it closed the connection during the handshake');
    secured.once('error', failed).once('close', closed);
    secured.once('secureConnect', () => {
      secured.off('error', failed).off('close', closed);
      const verdict = judgePeer(secured, dial.cluster, dial.expected);
      const objection =
        typeof verdict === 'string'
          ? verdict
          : dial.objectionTo?.(keyFingerprint(verdict.certificate));
      if (objection !== undefined) fail(objection);
      else if (secured.alpnProtocol !== ALPN_PROTOCOLS[0]) fail('it does not support HTTP/2');
      else resolve(secured);
    });
  });
}
