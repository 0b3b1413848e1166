// What Ctrl-C and SIGTERM do once a command takes steps.
import { describeFailure, refused } from '@koi/lib/terminal/command-failure';
import type { Terminal } from '@koi/lib/terminal/terminal';

interface Interruption {
  /** The last step that has begun. */
  step?: { readonly title: string; readonly leaves?: string };
  /** Handles the first signal instead of exiting, for a command that has to clean up before it ends. */
  cancel?: () => void;
}

const interruptions = new WeakMap<Terminal, Interruption>();

/**
 * Returns the terminal's interruption state, in which callers record the current step. The first call installs a
 * handler for Ctrl-C and SIGTERM, which prints how to continue and ends the command.
 */
export function interruptionOf(terminal: Terminal): Interruption {
  const known = interruptions.get(terminal);
  if (known !== undefined) return known;
  const interruption: Interruption = {};
  interruptions.set(terminal, interruption);
  terminal.onInterrupt((signal: NodeJS.Signals = 'SIGINT') => {
    const { step, cancel } = interruption;
    delete interruption.cancel;
    if (cancel !== undefined) return cancel();
    const failure = refused(
      step ? `interrupted at this step: ${step.title}` : 'interrupted',
      ...(step?.leaves ? [step.leaves] : []),
      'the work is not finished: run the same command again to continue',
    );
    terminal.err(`\n${describeFailure(failure, 'koi-setup')}`);
    // A shell script stops only if the signal itself has ended its command.
    process.removeAllListeners(signal).kill(process.pid, signal);
  });
  return interruption;
}
