// An attack: completes as many TLS handshakes as possible, alternately without a certificate and with a valid
// one of a runner. An accepted connection is closed at once, and opened again.
import type { Socket } from 'node:net';
import { setTimeout as delay } from 'node:timers/promises';
import { attack, shownOf } from './attack-orders.ts';
import { dial, type Shown } from './raw-caller.ts';

/** How many handshakes run at a time. */
const AT_ONCE = 128;

await attack(async ({ orders, end, count }) => {
  const good = shownOf(orders.runner);
  const bare: Shown = { ca: good.ca };
  const goOn = async (shown: Shown, kind: string) => {
    while (performance.now() < end) {
      try {
        const socket: Socket = await dial(orders.target, shown);
        count(`${kind}: handshakes`);
        socket.on('error', () => {});
        socket.destroy();
      } catch {
        count(`${kind}: refused`);
        // Lets the event loop of this process continue.
        await delay(1);
      }
    }
  };
  const callers = Array.from({ length: AT_ONCE }, (_, n) =>
    n % 2 === 0 ? goOn(bare, 'without a certificate') : goOn(good, 'with one'),
  );
  await Promise.all(callers);
});
