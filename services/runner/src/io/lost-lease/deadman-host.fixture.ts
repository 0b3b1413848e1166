// A program with only the koi-deadman part of koi-runner, which tests can kill, stop and continue. It reads
// commands and writes events as lines of JSON.
import { createInterface } from 'node:readline';
import { createClock } from '@koi/lib/loop/clock';
import { Deadman } from './deadman.ts';
import type { DeadmanResult } from './deadman-result.ts';
import type { WatchedService } from './deadman-watch.ts';
import type { FenceHook } from './fence.ts';

/** The only argument of the program. */
export interface HostOptions {
  readonly stateDirectory: string;
  readonly demoteGrace: number;
  readonly heartbeat: number;
  readonly fence: FenceHook | undefined;
}

export type HostCommand =
  | { readonly kind: 'open' }
  | { readonly kind: 'watch'; readonly services: readonly WatchedService[] }
  /** Sets a lease from now on, once or repeatedly. */
  | {
      readonly kind: 'lease';
      readonly epoch: number;
      readonly length: number;
      readonly every?: number;
      readonly maintenance?: boolean;
      readonly demoteGrace?: number;
    }
  /** Ends the renewals. */
  | { readonly kind: 'cease' }
  | { readonly kind: 'claim'; readonly epoch: number; readonly force?: boolean }
  | { readonly kind: 'armed' }
  /** Blocks the event loop for a while. */
  | { readonly kind: 'hang'; readonly length: number }
  | { readonly kind: 'detach' }
  | { readonly kind: 'end' };

export type HostEvent =
  | {
      readonly kind: 'answer';
      readonly value: boolean;
      /** The end of the lease by the wall clock. */
      readonly leaseEnd?: number;
    }
  | { readonly kind: 'acted'; readonly result: DeadmanResult; readonly at: number }
  | { readonly kind: 'log'; readonly text: string };

const options: HostOptions = JSON.parse(process.argv[2] ?? '');
const clock = createClock();
const tell = (event: HostEvent): void => {
  process.stdout.write(`${JSON.stringify(event)}\n`);
};
const log = (text: string): void => tell({ kind: 'log', text });
const deadman = new Deadman({
  ...options,
  clock,
  log: { info: log, warn: log, error: log },
  onActed: (result) => tell({ kind: 'acted', result, at: Date.now() }),
});
let renewals: NodeJS.Timeout | undefined;

async function obey(command: HostCommand): Promise<Omit<HostEvent & { kind: 'answer' }, 'kind'>> {
  switch (command.kind) {
    case 'open':
      await deadman.open();
      return { value: true };
    case 'watch':
      return { value: deadman.watch(command.services) };
    case 'lease': {
      const { epoch, length, every, maintenance = false } = command;
      const { demoteGrace = options.demoteGrace } = command;
      const renew = (): boolean =>
        deadman.lease({ epoch, end: clock.now() + length, demoteGrace, maintenance });
      clearInterval(renewals);
      if (every !== undefined) renewals = setInterval(renew, every);
      return { value: renew(), leaseEnd: Date.now() + length };
    }
    case 'cease':
      clearInterval(renewals);
      return { value: true };
    case 'claim':
      return { value: deadman.claim(command.epoch, command.force) };
    case 'armed':
      return { value: deadman.armed };
    case 'hang': {
      const until = Date.now() + command.length;
      while (Date.now() < until);
      return { value: true };
    }
    case 'detach':
      deadman.detach();
      return { value: true };
    case 'end':
      await deadman.end();
      return { value: true };
  }
}

createInterface({ input: process.stdin }).on('line', (line) => {
  const command: HostCommand = JSON.parse(line);
  obey(command).then(
    (answer) => tell({ kind: 'answer', ...answer }),
    (error: unknown) => log(`failed: ${error}`),
  );
});
// The test has ended, so this process must not stay behind.
process.stdin.on('end', () => process.exit(0));
