// Calls the admin API of real daemons: without permission and with false identities, and as an administrator
// with random read requests. None of these calls may change anything.

import { setTimeout as delay } from 'node:timers/promises';
import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { IdentityRole } from '@koi/lib/base/identity';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import * as fc from 'fast-check';
import { shownOf } from '../attacks/attack-orders.ts';
import { ADMIN_METHODS, type AdminMethod } from './admin-endpoint.ts';
import { bend, bendArbitrary } from './bent-bytes.ts';
import { LIVE_VOCABULARY } from './live-message.ts';
import { type LiveStage, targetOf } from './live-stage.ts';
import { LiveStream, openSession } from './live-stream.ts';
import { HOSTS } from './live-witness.ts';
import { Grammar } from './message-arbitrary.ts';

const adminDefinition = grpcDefinition(AdminService);

interface LiveCaller {
  readonly name: string;
  readonly roles: readonly Exclude<IdentityRole, 'root'>[];
  readonly metadata: Readonly<Record<string, string>>;
  /** Whether the caller may read. */
  readonly reads: boolean;
}

const CALLERS: readonly LiveCaller[] = [
  { name: 'alice', roles: ['admin'], metadata: {}, reads: true },
  { name: 'bob', roles: ['admin'], metadata: {}, reads: true },
  {
    name: 'carol',
    roles: ['admin'],
    metadata: { 'koi-relayed-by': 'a', 'koi-asker': 'root/a' },
    reads: false,
  },
  { name: 'evil', roles: ['runner'], metadata: {}, reads: false },
  {
    name: 'z',
    roles: ['elector'],
    metadata: { 'koi-relayed-by': 'a', 'koi-asker': 'admin/alice' },
    reads: false,
  },
  {
    name: 'y',
    roles: ['elector', 'runner'],
    metadata: { 'koi-caller': '{"trust":"socket","identities":[],"address":"socket"}' },
    reads: false,
  },
];

const READS: readonly AdminMethod[] = [
  'getCluster',
  'watchCluster',
  'getNode',
  'listEvents',
  'watchEvents',
  'listFailures',
  'explain',
];

/** The limit of a call on a busy machine, in milliseconds. */
const CALL_MAX = 20_000;

/** The pause between two calls of one caller, so that all stay within the rate limit. */
const EVERY = 30;

const grammar = new Grammar({ vocabulary: LIVE_VOCABULARY });

/** Makes calls until enough messages were sent. */
export async function callAdmins(stage: LiveStage): Promise<void> {
  const loops: Promise<void>[] = [];
  for (const [index, caller] of CALLERS.entries()) {
    const shown = shownOf(await stage.pki.issue({ ...caller, file: `caller-${caller.name}` }));
    for (const [endpoint, host] of HOSTS.entries()) {
      const target = { ...targetOf(stage.cluster, host), localAddress: `127.0.69.${index + 1}` };
      loops.push(call(stage, caller, () => openSession(target, shown), index * 10 + endpoint));
    }
  }
  await Promise.all(loops);
}

async function call(
  stage: LiveStage,
  caller: LiveCaller,
  open: () => ReturnType<typeof openSession>,
  number: number,
): Promise<void> {
  const methods = caller.reads ? READS : ADMIN_METHODS;
  let session: Awaited<ReturnType<typeof openSession>> | undefined;
  for await (const [method, bytes] of calls(methods, stage.seed * 1_009 + number)) {
    if (!stage.wanted()) break;
    try {
      if (session === undefined || session.closed || session.destroyed) session = await open();
      const stream = new LiveStream(session, adminDefinition[method].path, caller.metadata);
      await stream.say(bytes);
      stream.finish();
      const watch = method.startsWith('watch');
      // A watch continues after its first answer.
      const answered = watch ? [stream.answered] : [];
      const end = await Promise.race([stream.ended, ...answered, delay(CALL_MAX)]);
      stream.cut();
      const decoded = isDecoded(method, bytes);
      if (end === undefined) {
        stage.witness.note(`${caller.name} got no answer to ${method}`);
      } else if (end === 'answered') {
        if (!caller.reads) stage.witness.note(`${caller.name} may watch: ${method}`);
        stage.tally.note('taken');
      } else {
        judge(stage, caller, method, { ...end, decoded });
      }
    } catch {
      session?.destroy();
      session = undefined;
      await delay(500);
    }
    await delay(EVERY);
  }
  session?.destroy();
}

function judge(
  { tally, witness }: LiveStage,
  caller: LiveCaller,
  method: AdminMethod,
  end: { readonly status: number | undefined; readonly text: string; readonly decoded: boolean },
): void {
  const { status, decoded } = end;
  const sentence = decodeURIComponent(end.text);
  tally.note(!decoded ? 'undecoded' : status === 0 ? 'taken' : 'refused');
  if (status === 0 && !caller.reads) witness.note(`${caller.name} may call ${method}`);
  if (status === undefined || status === 0) return;
  tally.say(sentence);
  if (sentence.length > 10 && !/unknown server error/i.test(sentence)) return;
  witness.note(`${method} was refused with status ${status} and "${sentence}"`);
}

function isDecoded(method: AdminMethod, bytes: Uint8Array): boolean {
  try {
    adminDefinition[method].requestDeserialize(bytes);
    return true;
  } catch {
    return false;
  }
}

async function* calls(
  methods: readonly AdminMethod[],
  seed: number,
): AsyncGenerator<readonly [AdminMethod, Uint8Array], never> {
  const each = methods.map((method) =>
    grammar.bytes(AdminService.method[method].input).map((bytes) => [method, bytes] as const),
  );
  const made = fc.oneof(...each);
  const all = fc.oneof(
    { weight: 6, arbitrary: made },
    {
      weight: 1,
      arbitrary: fc
        .tuple(made, bendArbitrary)
        .map(([[method, bytes], how]) => [method, bend(bytes, how)] as const),
    },
  );
  for (let round = 0; ; round += 1) {
    yield* await fc.sample(all, { seed: seed + round, numRuns: 100 });
  }
}
