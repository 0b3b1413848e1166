// A complete koi-runner except for its electors, for tests of a lost lease. It is master until a file named
// `cut-off` appears, and can be killed.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import type { ByKind } from '@koi/lib/base/by-kind';
import { createClock } from '@koi/lib/loop/clock';
import { createLoop } from '@koi/lib/loop/loop';
import { readBootId, uptime } from '@koi/lib/loop/uptime';
import type { Report } from '@koi/lib/protocol/report';
import { assignmentOf } from '@koi/lib/protocol/report.fixture';
import { createFolderReader, type FolderContents } from '@koi/lib/services/services-folder';
import type { Effect } from '../../core/facts/effect.ts';
import type { Input } from '../../core/facts/input.ts';
import { Runner } from '../../core/runner.ts';
import { OPTIONS } from '../../core/runner-core.fixture.ts';
import { RecordStore } from '../record-store.ts';
import { inBatches } from '../script/event-batches.ts';
import { ScriptRunner } from '../script/script.ts';
import { DeadmanLink } from './deadman-link.ts';

/** The only argument of the program. */
export interface LostLeaseHostOptions {
  /** Contains `services` and `state`, and later `cut-off`. */
  readonly directory: string;
  readonly demoteGrace: number;
  readonly masterLease: number;
  /** The self-fence hook. */
  readonly hook: string;
  readonly groupsOnly: boolean;
  /** The program to run instead of koi-deadman. */
  readonly program?: string | undefined;
}

const options: LostLeaseHostOptions = JSON.parse(process.argv[2] ?? '');
const { directory, demoteGrace, masterLease, hook, groupsOnly, program } = options;
const stateDirectory = join(directory, 'state');
const heartbeat = 100;
const clock = createClock();
const note = (text: string): void => {
  process.stderr.write(`${text}\n`);
};
const log = { info: note, warn: note, error: note };
const feed = (input: Input): void => loop.feed(input);
const onFault = (error: unknown): never => {
  note(`fault: ${error}`);
  process.exit(1);
};
const scripts = new ScriptRunner({
  cluster: 'shop',
  node: 'a',
  workingDirectory: directory,
  stateDirectory,
  groupsOnly,
  log,
  ...inBatches(feed),
});
const deadmanLink = new DeadmanLink({
  stateDirectory,
  demoteGrace,
  heartbeat,
  fence: { file: hook, environment: { PATH: '/usr/bin:/bin', KOI_NODE: "a'b" } },
  clock,
  log,
  store: new RecordStore(stateDirectory, {
    now: () => clock.now(),
    uptime,
    boot: readBootId(),
  }),
  scripts,
  feed,
  ...(program !== undefined && { program }),
});
const folder = createFolderReader(join(directory, 'services'), log);
let sequence = 0;

/** Answers each report as the leader would. */
function answer({ number }: Report): void {
  if (existsSync(join(directory, 'cut-off'))) return;
  sequence += 1;
  const lease = { epoch: 1, duration: masterLease };
  const assignment = assignmentOf(sequence, { number, target: 'master', lease, master: 'a' });
  feed({ kind: 'assignment', elector: 'a', assignment });
}

let contents: FolderContents | undefined;

/** Reads the directory only once, so that only the scripts notice what a test changes later. */
async function readFolder(): Promise<void> {
  const isFirst = contents === undefined;
  contents ??= await folder.read();
  if (contents.kind === 'folder') {
    scripts.place(contents.services);
    if (isFirst) await scripts.state.copies.refresh(contents.services);
  }
  feed(contents);
}

const world: ByKind<Effect> = {
  report: ({ report }) => setImmediate(() => answer(report)),
  run: (order) => scripts.run(order),
  'cut-short': ({ run }) => scripts.cutShort(run),
  alone: ({ services }) => scripts.keepAlone(services),
  check: () => {},
  'cancel-check': () => {},
  kill: ({ service, reason }) => scripts.kill(service, reason),
  'read-folder': () => void readFolder().catch(onFault),
  reconfigure: () => {},
  recover: () => {},
  record: ({ record }) => deadmanLink.keep(record),
  lease: (update) => deadmanLink.lease(update),
  'claim-demotion': ({ epoch, force }) => deadmanLink.claim(epoch, force),
  fence: ({ epoch, reason }) => deadmanLink.fence(epoch, reason),
  exit: () => process.exit(0),
  log: ({ text }) => note(text),
};
const core = new Runner(
  { ...OPTIONS, heartbeat, demoteGrace, statusInterval: 300, hasFence: true },
  clock.now(),
);
const loop = createLoop<Input, Effect>({ core, clock, world, onFault });
await deadmanLink.deadman.open();
loop.start();
// The test has ended, so this process must not stay behind.
process.stdin.on('end', () => process.exit(0)).resume();
