// The demo: starts a cluster of three hosts with two services on this machine, prints commands to try in another
// terminal, and describes what happens. At the end it deletes everything.
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';
import { checkout, type DemoFiles, hostNames, makeDemoFiles } from './demo-files.ts';

/** The time limit for starting or killing a host. It takes milliseconds, but longer on an overloaded machine. */
const SCRIPT_MAX = 10_000;

/** How long to wait before koi-admin is started again, if no elector has answered it yet. */
const RETRY_AFTER = 300;

/** How often the web service is asked for its host, and how long it may take to answer. */
const WEB_EVERY = 200;
const ANSWER_MAX = 1_000;

// koi refuses files that other users may write to. With a wider umask it would refuse all files of the demo.
process.umask(0o022);
const files = await makeDemoFiles();
// Read the script now, so that the demo can kill its processes even if the checkout is deleted meanwhile.
const killScript = readFileSync(join(checkout, 'examples/demo/kill-host'), 'utf8');
const begun = performance.now();
let watcher: ChildProcess | undefined;
let ended = false;

for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP'] as const) process.on(signal, () => end(0));
// Standard output is closed, so nobody watches the demo any more.
process.stdout.on('error', () => end(0));
process.on('uncaughtException', (error) => {
  console.error(error);
  end(1);
});
process.on('exit', cleanUp);

console.log(introduction(files));
for (const name of hostNames) run('start-host', name);
printTimed(
  'starting hosts a, b and c, each with an elector (votes) and a runner (runs the services)',
);
watchEvents();
await watchWeb(`http://127.0.0.1:${files.webPort}`);

/** Prints a line with the seconds since the start of the demo. */
function printTimed(sentence: string): void {
  const seconds = ((performance.now() - begun) / 1_000).toFixed(1);
  // Names, reasons and answers can contain control characters, which must not reach the terminal.
  console.log(`${seconds.padStart(7)} s  ${escapeControlCharacters(sentence)}`);
}

/** Prints each event that the cluster records. koi-admin finds the next elector if the present one dies. */
function watchEvents(): void {
  const admin = join(checkout, 'services/admin-cli/bin/koi-admin');
  const words = ['events', '--follow', '--output', 'json', '--config', files.adminFile];
  watcher = spawn(admin, words, { stdio: ['ignore', 'pipe', 'ignore'] });
  watcher.once('exit', () => setTimeout(watchEvents, RETRY_AFTER));
  if (watcher.stdout === null) return;
  createInterface({ input: watcher.stdout }).on('line', (line) => {
    const { rule, text } = JSON.parse(line);
    printTimed(rule === 'service-restarted' ? `${text}: koi restarts it in place` : text);
  });
}

/** Reports each time another host answers at the address of the web service. */
async function watchWeb(address: string): Promise<never> {
  for (let last = ''; ; await sleep(WEB_EVERY)) {
    const now = await fetch(address, { signal: AbortSignal.timeout(ANSWER_MAX) })
      .then(async (response) => `answers: ${(await response.text()).trim()}`)
      .catch(() => 'does not answer');
    if (now !== last) printTimed(`${address} ${now}`);
    last = now;
  }
}

/** Runs one of the demo's scripts, which users can also run by the printed commands. */
function run(script: string, ...names: readonly string[]): void {
  const path = join(checkout, 'examples/demo', script);
  runShell([path, files.directory, ...names], `${script} ${names.join(' ')}`);
}

/** Runs `sh` with these arguments and waits for it. A failure is only printed, under the name `what`. */
function runShell(words: readonly string[], what: string): void {
  const result = spawnSync('sh', words, {
    stdio: ['ignore', 'ignore', 'inherit'],
    timeout: SCRIPT_MAX,
  });
  if (result.status !== 0) console.error(`${what} failed`);
}

function end(code: number): void {
  // The `exit` event kills the hosts. Ignore further signals while that happens.
  if (!ended) process.exit(code);
}

/** Kills the demo's processes and deletes its directory. Further calls do nothing. */
function cleanUp(): void {
  if (ended) return;
  ended = true;
  watcher?.kill();
  runShell(['-c', killScript, 'kill-host', files.directory, ...hostNames], 'stopping the hosts');
  rmSync(files.directory, { recursive: true, force: true });
}

function introduction({ adminFile, directory, pages, webPort }: DemoFiles): string {
  const admin = `node_modules/.bin/koi-admin --config ${adminFile}`;
  const commands: readonly (readonly [string, string])[] = [
    ['show the cluster and its master', `${admin} get-cluster`],
    ['see which host answers', `curl http://127.0.0.1:${webPort}`],
    ['crash the web service (koi restarts it)', `curl -X POST http://127.0.0.1:${webPort}/crash`],
    ['switch over to b', `${admin} promote b`],
    ['demote the master, and leave none', `${admin} demote`],
    ['elect a master again', `${admin} elect`],
    ['kill host b, as in a power failure', `sh examples/demo/kill-host ${directory} b`],
    ['start host b again', `sh examples/demo/start-host ${directory} b`],
    ['pause koi (maintenance mode)', `${admin} maintenance on`],
    ['resume koi', `${admin} maintenance off`],
    ['follow the log of host b', `tail -f ${directory}/b/log`],
  ];
  const width = Math.max(...commands.map(([what]) => what.length));
  const lines = commands.map(([what, command]) => `  ${what.padEnd(width)}  ${command}`);
  return `koi demo: three hosts run on this machine. One is the master, and if it fails, another takes over.
Each host shows the cluster on a web page: ${[...pages.values()].map((at) => `http://${at}/ui`).join(' ')}
Try killing the master's host, and watch the failover here.
Run these commands in another terminal, from ${checkout}:

${lines.join('\n')}

Press Ctrl-C to stop the demo and remove its files.
`;
}
