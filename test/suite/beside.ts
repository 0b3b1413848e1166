// Runs commands at the same time, and prints their output as if they had run one after another: the first one's
// output at once, that of the next one when the first has ended. Usage: node test/suite/beside.ts SCRIPT... (scripts of
// package.json)
import { spawn } from 'node:child_process';

/** The result of a command. */
export interface Ended {
  readonly code: number;
  /** Its complete output. */
  readonly said: string;
}

/** Runs commands, each given as a program with its arguments. */
export async function runBeside(
  commands: readonly (readonly [string, ...string[]])[],
  show: (text: string) => void = (text) => void process.stdout.write(text),
): Promise<readonly Ended[]> {
  const words = commands.map(() => '');
  const over = commands.map(() => false);
  let shown = 0;
  const say = (index: number, text: string): void => {
    words[index] += text;
    if (index === shown) show(text);
  };
  const end = (index: number): void => {
    over[index] = true;
    while (over[shown] === true) {
      shown += 1;
      show(words[shown] ?? '');
    }
  };
  const colour = process.stdout.isTTY === true ? { FORCE_COLOR: '1' } : {};
  const run = ([program, ...parameters]: readonly [string, ...string[]], index: number) =>
    new Promise<number>((resolve, reject) => {
      const child = spawn(program, parameters, {
        env: { ...process.env, ...colour },
        stdio: ['inherit', 'pipe', 'pipe'],
      });
      for (const output of [child.stdout, child.stderr]) {
        output.setEncoding('utf8').on('data', (text: string) => say(index, text));
      }
      child.once('error', reject).once('close', (code) => {
        end(index);
        resolve(code ?? 1);
      });
    });
  const codes = await Promise.all(commands.map(run));
  return codes.map((code, index) => ({ code, said: words[index] ?? '' }));
}

if (import.meta.main) {
  const scripts = process.argv.slice(2);
  const ended = await runBeside(scripts.map((name) => ['npm', 'run', '--silent', name]));
  process.exitCode = ended.find(({ code }) => code !== 0)?.code ?? 0;
}
