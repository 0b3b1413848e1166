// Runs the code of `koi-setup rebuild-standby` in the test's process, with hosts that the test provides.
import type { Terminal } from '@koi/lib/terminal/terminal';
import type { Executor } from '../../../../services/setup/src/hosts/host-work.ts';
import { SSH } from '../../../../services/setup/src/hosts/ssh-executor.ts';
import {
  type RebuildOptions,
  rebuildOn,
} from '../../../../services/setup/src/rebuilding/rebuild-standby.ts';
import { basicsOn, memberFacts } from '../memory/executor-basics.ts';

type Hosts = Pick<Executor, 'clock' | 'cluster' | 'request' | 'order'>;

interface Typed extends RebuildOptions {
  /** What is typed at the command's question. */
  readonly answer?: string;
  readonly whileAsked?: () => void;
}

/** Runs the command on host a, and returns what it has printed. */
export async function rebuildingWith(
  hosts: Hosts,
  names: readonly string[],
  args: readonly string[],
  { answer, whileAsked, ...options }: Typed,
): Promise<string> {
  let printed = '';
  const print = (text: string | Uint8Array) => {
    printed += text;
  };
  const ask = async (question: string) => {
    print(`${question}\n`);
    whileAsked?.();
    return answer ?? '';
  };
  const terminal: Terminal = {
    out: print,
    err: print,
    env: {},
    colour: false,
    outIsTerminal: false,
    watched: false,
    screen: undefined,
    ask: answer === undefined ? undefined : ask,
    redraw() {},
    onInterrupt() {},
    wall: Date.now,
  };
  const executor: Executor = {
    ...SSH,
    ...basicsOn(hosts.clock),
    facts: async ({ name, destination }) => memberFacts(destination ? name : 'a', names, '{}'),
    ...hosts,
  };
  await rebuildOn(executor)({ terminal, options: { output: 'text' } }, args, options);
  return printed;
}
