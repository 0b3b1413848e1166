// A host whose server and files are those of a recorded scene. test/databases/recorders/postgresql-recorder.ts makes
// the scenes.
import { spawn } from 'node:child_process';
import { createHash } from 'node:crypto';
import { mkdirSync, mkdtempSync, readlinkSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import type { ExecutionContext } from 'ava';
import * as v from 'valibot';
import type { Invocation } from '../core/facts/invocation.ts';
import { POSTGRESQL_SETTINGS } from '../io/agent-settings.ts';
import { validated } from '../io/answer-form.ts';
import type { Agent } from '../io/database.ts';
import { type Answers, replay } from '../io/recorded-answers.fixture.ts';
import { Refusal } from '../io/repeated-probe.ts';
import { type ObserverProbes, PostgresObserver } from './observer.ts';
import { Instance } from './server/instance.ts';
import type { Places } from './server/places.ts';
import { PEER, type Peer } from './server/questions.ts';
import { RunFiles } from './server/run-files.ts';
import type { Question } from './server/session.ts';

/** The question for what a host shows without a session. */
export const OUTSIDE = 'outside';

const Outside = v.object({
  /** By path. */
  files: v.record(v.string(), v.string()),
  /** What pg_controldata prints, and whether pg_isready succeeds. */
  control: v.string(),
  isReady: v.boolean(),
  /** The last line of postmaster.pid; null if no server runs. */
  status: v.nullable(v.string()),
});

export type Outside = v.InferOutput<typeof Outside>;

/** A statement is too long to stand in each scene. */
export function keyOf({ name = 'statement', text }: Question<unknown>): string {
  const digest = createHash('sha256').update(text.replace(/\s+/g, ' ')).digest('hex');
  return `${name} ${digest.slice(0, 8)}`;
}

export function recordingOf(version: number | string): URL {
  return new URL(`./postgresql-${version}.answers.json`, import.meta.url);
}

function unused(): never {
  throw new Error('an observer has no use for this');
}

async function answerOf<Answer>(answers: Answers, host: string, question: Question<Answer>) {
  return validated(question.answer, await answers.to(host, keyOf(question), unused));
}

function put(path: string, text: string): void {
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text, { mode: 0o700 });
}

function layOut(t: ExecutionContext, { data, bin }: Places, outside: Outside): void {
  for (const [path, text] of Object.entries(outside.files)) put(path, text);
  put(join(data, 'global/pg_control'), outside.control);
  put(join(bin, 'pg_controldata'), '#!/bin/sh\ncat "$2/global/pg_control"\n');
  put(join(bin, 'pg_isready'), `#!/bin/sh\n${outside.isReady}\n`);
  if (outside.status === null) return;
  // koi knows a server by a process that works in its data directory.
  const server = spawn('sleep', ['600'], { cwd: data });
  t.teardown(() => void server.kill());
  symlinkSync(readlinkSync(`/proc/${server.pid}/exe`), join(bin, 'postgres'));
  put(join(data, 'postmaster.pid'), `${server.pid}${'\n'.repeat(7)}${outside.status}\n`);
}

export interface Scene {
  readonly version: number;
  readonly name: string;
  /** The hosts that this one has logged in to. */
  readonly peers?: readonly string[];
}

export async function recordedHost(t: ExecutionContext, scene: Scene, invocation: Invocation) {
  const { host } = invocation;
  const folder = mkdtempSync(join(tmpdir(), 'koi-scene-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const answers = replay(t, recordingOf(scene.version), scene.name, {
    placeholders: { folder, [`run-${host}`]: join(folder, 'run') },
    // The only recorded error is a refused login.
    errorOf: (message) => new Refusal(message),
  });
  const configuration = join(folder, host, 'configuration');
  const places = {
    data: join(folder, host, 'data'),
    configuration,
    rules: join(configuration, 'pg_hba.conf'),
    bin: join(folder, 'bin'),
    version: scene.version,
    unit: '',
  };
  layOut(t, places, validated(Outside, await answers.to(host, OUTSIDE, unused)));
  const settings = v.parse(POSTGRESQL_SETTINGS, {
    passfile: join(folder, 'passfile'),
    log: join(folder, 'log'),
    sockets: folder,
    synchronous: invocation.commits,
    delay: 0,
    port: 5432,
    tls: 'prefer',
  });
  const woken = Promise.withResolvers<void>();
  const agent: Agent = { wake: woken.resolve, askStatus: unused, log: unused, background: unused };
  const instance = new Instance(
    agent,
    new RunFiles(join(folder, 'run')),
    { orders: { invocation, settings, successor: '' }, places },
    async () => ({ ask: (question) => answerOf(answers, host, question), run: unused, close() {} }),
  );
  const peers = new Map<string | undefined, Peer>();
  for (const name of scene.peers ?? []) peers.set(name, await answerOf(answers, name, PEER));
  const probes: ObserverProbes = {
    refresh: async () => {},
    searchAgain: async () => {},
    results: { disk: undefined, client: undefined, logins: new Map() },
    peer: (name) => peers.get(name),
    checks: [],
    unlogged: undefined,
    raised: [],
  };
  return { instance, observer: new PostgresObserver(instance, probes), woken: woken.promise };
}
