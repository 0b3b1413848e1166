// Interrupts `koi-setup replace-ca` at every moment, and tests what it refuses and what it claims.
import assert from 'node:assert/strict';
import type { Duration } from '@koi/lib/base/time';
import test from 'ava';
import { replaceAuthority } from '../../../../services/setup/src/commands/replace-ca.ts';
import {
  PKI,
  PKI_STAGE,
  REPLACED_AUTHORITIES,
} from '../../../../services/setup/src/hosts/host-facts.ts';
import type { Executor } from '../../../../services/setup/src/hosts/host-work.ts';
import type {
  ReplacementAnswer,
  ReplacementRequest,
} from '../../../../services/setup/src/own-host/replacement-request.ts';
import { AUTHORITIES_FILE, keyFileOf } from './certificate-actions.ts';
import { AUTHORITIES, AUTHORITY, authoritiesOf, signerOf } from './certificates.ts';
import { printed } from './executor-basics.ts';
import { type Invariant, requireMembers, servicesUntouched } from './host-invariants.ts';
import { KILL, quietSession } from './interruptions.ts';
import type { MemoryCluster } from './memory-cluster.ts';
import { executorOn, inShell } from './memory-executor.ts';
import { CERTIFICATE, KEY, type MemoryHost, TRUSTED } from './memory-host.ts';
import type { MemoryShell } from './memory-shell.ts';
import { type Command, clusterOf, findingsOf, lose } from './story-runner.ts';

/** Longer than the steps between two waits take, so that a missing wait shows. */
const LOADS_IN: Duration = 1_200;

/** The files with which a host's daemons work, and since when the disk has had others. */
interface Loaded {
  readonly trusted: string;
  readonly certificate: string;
  readonly boots: number;
  differsSince?: Duration;
}

const LOADED = new WeakMap<MemoryHost, Loaded>();

/** Daemons read their files when they start, and some time after a change. They ignore files that do not fit. */
function loadedOn(host: MemoryHost, now: Duration): Loaded | undefined {
  const { disk, boots, running } = host;
  if (running.size === 0) return void LOADED.delete(host);
  const files = { trusted: disk.read(TRUSTED), certificate: disk.read(CERTIFICATE), boots };
  const loaded = LOADED.get(host) ?? files;
  const isCurrent = loaded.trusted === files.trusted && loaded.certificate === files.certificate;
  const since = isCurrent ? undefined : ((loaded as Loaded).differsSince ?? now);
  const loads =
    loaded.boots !== boots ||
    (since !== undefined && now - since >= LOADS_IN && host.canStart('runner'));
  LOADED.set(host, loads || since === undefined ? files : { ...loaded, differsSince: since });
  return LOADED.get(host);
}

/** All daemons accept each other. */
const mutualTrust: Invariant = ({ hosts, now }) => {
  const all = hosts.flatMap((host) => loadedOn(host, now) ?? []);
  for (const { trusted } of all)
    for (const { certificate } of all)
      assert(trusted.includes(signerOf(certificate)), 'a host refuses another');
};

/** Each CA that has signed a host's certificate is on two hosts, once it is no longer the first. */
const newAuthorityKept: Invariant = ({ hosts }) => {
  for (const signer of new Set(hosts.map(({ disk }) => signerOf(disk.read(CERTIFICATE))))) {
    const isOld = hosts.some(
      ({ disk }) => authoritiesOf(disk.read(AUTHORITIES_FILE)).indexOf(signer) > 0,
    );
    const copies = hosts.filter(({ disk }) => disk.readSynced(keyFileOf(signer)) !== '').length;
    assert(isOld || copies >= (signer === AUTHORITY ? 1 : 2), 'too few hosts have the CA');
  }
};

/** The twin of own-host/replace-ca-step.ts. */
function takeStep(shell: MemoryShell, request: ReplacementRequest): ReplacementAnswer {
  const { machine, world } = shell;
  const { disk } = machine;
  const present = disk.read(AUTHORITIES_FILE);
  const [newest = ''] = authoritiesOf(present);
  const replaced = authoritiesOf(disk.read(REPLACED_AUTHORITIES));
  const store = (path: string, text: string) =>
    shell.effect(`writing ${path}`, () => disk.store(path, text));
  switch (request.step) {
    case 'list-people':
      return { people: [machine.name === 'b' ? 'bob' : 'alice'] };
    case 'begin': {
      if (replaced.length > 0 && !replaced.includes(newest)) return {};
      const next = AUTHORITIES[AUTHORITIES.indexOf(newest) + 1] ?? assert.fail('too many CAs');
      store(REPLACED_AUTHORITIES, present);
      store(keyFileOf(next), 'key of the CA');
      store(AUTHORITIES_FILE, next + present);
      return {};
    }
    case 'ask-trust':
    case 'ask-daemons': {
      const loaded = loadedOn(machine, world.now);
      const hasKey = request.step === 'ask-trust' || loaded?.certificate === disk.read(CERTIFICATE);
      return !loaded || (hasKey && loaded.trusted === disk.read(TRUSTED))
        ? {}
        : { missing: 'not loaded' };
    }
    case 'retire':
      store(AUTHORITIES_FILE, newest);
      return {};
    case 'try-elector': {
      const elector = world.host(request.name);
      const trusted = elector.running.has('elector') && loadedOn(elector, world.now)?.trusted;
      if (!trusted || !replaced.some((one) => disk.has(keyFileOf(one))))
        return { missing: `${elector.name} cannot be tested` };
      return trusted === newest ? {} : { missing: `${elector.name} still accepts it` };
    }
    case 'end':
      for (const path of [
        REPLACED_AUTHORITIES,
        ...AUTHORITIES.filter((one) => one !== newest).map(keyFileOf),
      ])
        if (disk.has(path)) shell.effect(`removing ${path}`, () => disk.remove(path));
      return {};
  }
}

/** `skipped`: steps that pretend to be done. */
function replacing(options = {}, skipped: readonly ReplacementRequest['step'][] = []): Command {
  return (world, session) => {
    const executor: Executor = {
      ...executorOn(world),
      request: ({ host, body }) =>
        inShell(world, host, (shell) => {
          const request = body as ReplacementRequest;
          return printed(skipped.includes(request.step) ? {} : takeStep(shell, request));
        }),
    };
    return replaceAuthority(executor, session, { via: 'b', timeout: 4_000, ...options });
  };
}

function requireReplaced(world: MemoryCluster): void {
  requireMembers(world, 'abc', 'ab');
  const trusted = world.host('a').disk.read(TRUSTED);
  assert(trusted !== AUTHORITY && authoritiesOf(trusted).length === 1, 'the old CA is trusted');
  for (const { name, disk } of world.hosts) {
    assert(disk.read(TRUSTED) === trusted, `${name} trusts another CA`);
    assert(disk.read(KEY) !== 'first key', `${name} has its old key`);
    const files = [PKI, PKI_STAGE].flatMap((one) => disk.list(one).map((path) => `${one}/${path}`));
    assert.deepEqual(
      files.filter((path) => !path.includes('/nodes/')).toSorted(),
      name === 'c' ? [] : [keyFileOf(trusted), AUTHORITIES_FILE],
    );
  }
}

const WITH_WITNESS = { voters: 'abc', runners: 'ab' };

const STORY = {
  ...WITH_WITNESS,
  always: [mutualTrust, newAuthorityKept, servicesUntouched],
  atEnd: requireReplaced,
};

function copyAuthority(world: MemoryCluster, from: string, to: string): void {
  const source = world.host(from).disk;
  for (const path of source.list(PKI))
    world.host(to).disk.store(`${PKI}/${path}`, source.read(`${PKI}/${path}`));
}

test('replace-ca: two hosts, and a witness that has a copy of the CA', async (t) => {
  const before = (world: MemoryCluster) => copyAuthority(world, 'a', 'c');
  t.deepEqual(await findingsOf({ ...STORY, before, type: replacing() }), []);
});

test('replace-ca: only the witness has the CA', async (t) => {
  const before = (world: MemoryCluster) => {
    copyAuthority(world, 'a', 'c');
    world.host('a').disk.remove(PKI);
  };
  t.deepEqual(await findingsOf({ ...STORY, before, faults: [KILL], type: replacing() }), []);
});

for (const step of ['ask-trust', 'ask-daemons'] as const) {
  test(`a wrong plan is found: replace-ca without ${step}`, async (t) => {
    const findings = await findingsOf({ ...STORY, faults: [], type: replacing({}, [step]) });
    t.regex(findings.join(), /a host refuses another/);
  });
}

test('replace-ca changes nothing in a dry run, or while a host is off', async (t) => {
  const world = clusterOf(WITH_WITNESS);
  await replacing({ dryRun: true })(world, quietSession());
  lose(world, 'c');
  const failure = await t.throwsAsync(replacing()(world, quietSession()), {
    message: /cannot log in to c/,
  });
  t.regex(JSON.stringify(failure), /koi-setup remove-host c/);
  t.deepEqual(world.moments.trace, []);
});

test('replace-ca claims nothing until it has seen every elector refuse, also when it is continued', async (t) => {
  const world = clusterOf(WITH_WITNESS);
  const witness = world.host('c');
  world.moments.onMoment = () => {
    if (witness.disk.read(KEY) !== 'first key') witness.stop('elector');
  };
  const lines: string[] = [];
  await t.throwsAsync(replacing()(world, quietSession(lines)), { message: /c cannot be tested/ });
  t.notRegex(lines.join('\n'), /has just refused/);
  world.moments.onMoment = () => {};
  await replacing()(world, quietSession(lines));
  t.regex(
    lines.join('\n'),
    /continues the unfinished.*Each elector \(a, b, c\) has just refused.*locked out: alice \(on a\), bob \(on b\)/s,
  );
  t.is(witness.disk.read(TRUSTED), AUTHORITIES[1]);
});
