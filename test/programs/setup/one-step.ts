// `node one-step.ts REQUEST`: a command with a single step, for the tests that need its signals or its terminal.
import { outlastTerminal, processTerminal } from '@koi/lib/terminal/terminal';
import { outcomeOf, takeSteps } from '../../../services/setup/src/hosts/setup-steps.ts';
import { SSH } from '../../../services/setup/src/hosts/ssh-executor.ts';

const terminal = processTerminal('koi-setup');
outlastTerminal();
await takeSteps<{ kind: 'work' }>(
  { terminal, options: { output: 'text' } },
  {
    clock: SSH.clock,
    commandOf: () => undefined,
    attempt: async () => outcomeOf(await SSH.request(JSON.parse(process.argv[2] ?? '')), true),
  },
  [{ kind: 'work', title: 'works', leaves: 'maintenance is on' }],
  {},
);
