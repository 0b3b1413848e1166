// Tests the output of scripts: it arrives line by line and limited, and a flood does not block the event loop.
import { mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { LINE_MAX, LINES_PER_SECOND, ScriptOutput, ServiceOutput } from './script-output.ts';
import { isRunning, Stage } from './script-stage.fixture.ts';

/** The share of the flood's work that one turn of the event loop may do. A time would depend on the machine. */
const SHARE_MAX = 0.2;

const FLOOD_BYTES = 100_000_000;

test('surplus lines are dropped and counted, and the script can still be ended', async (t) => {
  const stage = await Stage.open(t);
  const run = stage.run('floods-output', 'start');
  await stage.line(/\d+ more lines dropped/);
  stage.scripts.cutShort(run);
  t.deepEqual(await stage.ended(run), { kind: 'cut-short' });
  const notice = stage.serviceLines.findIndex(({ text }) => text.includes('more lines dropped'));
  t.is(notice, LINES_PER_SECOND);
});

// Run alone, because other work in this process would count too.
test.serial(
  'a flood of 100 MB does not block the event loop, and every line is counted',
  async (t) => {
    const stage = await Stage.open(t);
    // Measured as CPU time, so that other processes do not matter.
    let [longest, all] = [0, 0];
    let before = process.threadCpuUsage();
    const timer = setInterval(() => {
      const { user, system } = process.threadCpuUsage(before);
      longest = Math.max(longest, user + system);
      all += user + system;
      before = process.threadCpuUsage();
    }, 1);
    t.teardown(() => clearInterval(timer));
    await stage.ended(stage.run('floods-output', 'promote'));
    const lines = Math.ceil(FLOOD_BYTES / 'one of very many lines\n'.length);
    // The rest of the pipe is still read, and the count of the last second is still to come.
    const counted = await stage.until('every line', () => {
      const counts = stage.serviceLines.map(({ text }) => {
        return Number(/(\d+) more lines dropped/.exec(text)?.[1] ?? 1);
      });
      const sum = counts.reduce((total, count) => total + count, 0);
      return sum >= lines ? sum : undefined;
    });
    t.is(counted, lines);
    t.true(longest < SHARE_MAX * all, `${longest} of ${all} µs`);
  },
);

test('an endless line is cut, and the next one is complete', async (t) => {
  const stage = await Stage.open(t);
  await stage.ended(stage.run('floods-output', 'stop'));
  await stage.line(/^the end$/);
  const [long] = stage.serviceLines;
  t.is(long?.text, `${'x'.repeat(LINE_MAX)} … (cut)`);
  t.is(stage.serviceLines.length, 2);
});

test('the end of a script does not wait for a daemon that keeps its output open', async (t) => {
  const stage = await Stage.open(t);
  const run = stage.run('keeps-output', 'start');
  t.deepEqual(await stage.ended(run), { kind: 'exited', code: 0 });
  // The daemon keeps the output open for longer than this test runs.
  const daemon = await stage.left();
  await stage.line(/^the daemon speaks$/);
  t.true(isRunning(daemon));
});

test('the output of a remaining daemon and that of the next script both arrive', async (t) => {
  const stage = await Stage.open(t);
  await stage.ended(stage.run('says-more', 'start'));
  await stage.line(/^line 0$/);
  await stage.ended(stage.run('says-more', 'start'));
  const both = (): true | undefined =>
    stage.serviceLines.filter(({ text }) => text === 'line 5').length === 2 ? true : undefined;
  t.true(await stage.until('both', both));
});

test('status scripts share one opening of their FIFO, and an unfinished line still arrives', async (t) => {
  const stage = await Stage.open(t, { copied: true });
  const status = async (text: string) => {
    writeFileSync(join(stage.services, 'slow', 'status'), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
    await stage.ended(stage.run('slow', 'status'));
  };
  const fifo = join(stage.stateDirectory, 'output', 'slow.status');
  await status('echo one');
  const opened = descriptorsOf(fifo);
  await status('echo two');
  t.deepEqual([opened.length, descriptorsOf(fifo)], [2, opened]);
  await status('printf thr; sleep 0.1; printf ee');
  await stage.line(/^three$/);
  await status('printf four');
  await stage.line(/^four$/);
  t.deepEqual(
    stage.serviceLines.map(({ text }) => text),
    ['one', 'two', 'three', 'four'],
  );
  stage.scripts.detach();
  await stage.until('it is closed', () => (descriptorsOf(fifo).length === 0 ? true : undefined));
  stage.succeed([]);
});

/** The descriptors with which this process has a file open. */
function descriptorsOf(file: string): readonly string[] {
  const { ino, dev } = statSync(file);
  return readdirSync('/proc/self/fd').filter((name) => {
    const found = statSync(`/proc/self/fd/${name}`, { throwIfNoEntry: false });
    return found?.ino === ino && found.dev === dev;
  });
}

/** Passes text on in pieces, and returns the lines. */
function linesOf(...chunks: readonly (string | Buffer)[]): readonly string[] {
  const lines: string[] = [];
  const output = new ScriptOutput((line) => lines.push(line));
  for (const chunk of chunks) output.take(Buffer.from(chunk));
  output.end();
  output.close();
  return lines;
}

test('lines are put together from pieces', (t) => {
  t.deepEqual(linesOf('on', 'e\ntw', 'o\n\nthree'), ['one', 'two', '', 'three']);
  t.deepEqual(linesOf('one\n'), ['one']);
  t.deepEqual(linesOf(), []);
});

test('a character in two pieces is put together, and invalid bytes are marked', (t) => {
  const [first, second] = [Buffer.from([0xe2, 0x82]), Buffer.from([0xac, 10])];
  t.deepEqual(linesOf(first, second), ['€']);
  t.deepEqual(linesOf(Buffer.from([0xff, 10])), ['\ufffd']);
});

test('a line is cut between two characters', (t) => {
  const text = `${'x'.repeat(LINE_MAX - 1)}€`;
  t.deepEqual(linesOf(`${text}y`, '\nnext\n'), [`${text} … (cut)`, 'next']);
  t.deepEqual(linesOf('y'.repeat(LINE_MAX), '\n'), ['y'.repeat(LINE_MAX)]);
});

test('a text about an agent is logged before its status script has ever run', (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-output-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const lines: string[] = [];
  const output = new ServiceOutput(directory, { info: (line) => void lines.push(line) });
  output.say('db', 'status', 'the connection to the agent has broken');
  t.deepEqual(lines, ['the connection to the agent has broken']);
});
