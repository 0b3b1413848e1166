// Tests a real listener with certificates against invalid bytes at the HTTP/2 level: only the connection that
// sent them may be affected.
import { setTimeout as delay } from 'node:timers/promises';
import test from 'ava';
import {
  callHealth,
  dialWith,
  pkiWith,
  serveHealth,
  WAIT_MAX,
} from '../../../programs/tls/tls-stage.ts';
import { shownOf } from '../../attacks/attack-orders.ts';
import { dial } from '../../attacks/raw-caller.ts';
import { RAW_ATTACKS, type RawAttack } from '../raw-attack.ts';

/** How long a connection that may stay open is watched, in milliseconds. */
const LOOK = 50;

/** Each attack has its own address, so that its limits do not affect the others. */
function addressOf(index: number): string {
  return `127.0.66.${index + 1}`;
}

async function attack(
  { pieces, closes }: RawAttack,
  port: number,
  from: string,
  shown: ReturnType<typeof shownOf> | undefined,
): Promise<'closed' | 'open'> {
  const socket = await dial({ host: '127.0.0.1', port, localAddress: from }, shown);
  // Reads all answers, as a client would.
  socket.on('error', () => socket.destroy()).resume();
  const gone = new Promise<'closed'>((resolve) => socket.once('close', () => resolve('closed')));
  for (const piece of pieces()) if (!socket.destroyed) socket.write(piece);
  try {
    return await Promise.race([gone, delay(closes ? WAIT_MAX : LOOK, 'open' as const)]);
  } finally {
    socket.destroy();
  }
}

test('broken HTTP/2 with a good certificate ends its own connection at the most', async (t) => {
  const names = RAW_ATTACKS.map((_attack, index) => `r${index}`);
  const pki = await pkiWith(
    t,
    { name: 'b', roles: ['elector'] },
    ...names.map((name) => ({ name, roles: ['runner'] as const })),
  );
  const { address, listener } = await serveHealth(t, pki.tlsOf('a'));
  const honest = dialWith(pki.tlsOf('b'), { role: 'elector', name: 'a' });
  for (const [index, one] of RAW_ATTACKS.entries()) {
    const shown = shownOf(pki.tlsOf(`r${index}`));
    const came = await attack(one, listener.port, addressOf(index), shown);
    t.log(`${one.name}: ${came}`);
    if (one.closes) t.is(came, 'closed', one.name);
  }
  t.is(await callHealth(address, honest), 'served');
});

test('broken bytes without a certificate, or without TLS, reach nobody', async (t) => {
  const pki = await pkiWith(t, { name: 'b', roles: ['elector'] });
  const { address, listener } = await serveHealth(t, pki.tlsOf('a'));
  const honest = dialWith(pki.tlsOf('b'), { role: 'elector', name: 'a' });
  const { ca } = shownOf(pki.tlsOf('b'));
  for (const [index, one] of RAW_ATTACKS.entries()) {
    for (const shown of [undefined, { ca }]) {
      await attack(one, listener.port, addressOf(index), shown);
    }
  }
  t.is(await callHealth(address, honest), 'served');
});
