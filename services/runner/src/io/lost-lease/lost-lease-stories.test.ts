// M4: tests what must have happened at which time after a lease was lost. Each story is played twice with real
// scripts: once koi-runner takes the services down, and once koi-deadman, because koi-runner is dead.

import { chmodSync, mkdirSync, readdirSync, rmdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { type Missing, skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import { lostLeaseTimes } from '@koi/lib/config/lost-lease-times';
import { PRESETS } from '@koi/lib/config/timing-rules';
import test from 'ava';
import { missingCgroups } from '../process/cgroup-need.fixture.ts';
import { cgroupMount } from '../process/cgroup-place.ts';
import { type Fate, type Loss, loseLease } from './lost-lease-stage.fixture.ts';

/** The permitted delay on a machine that runs other tests at the same time, and the resolution of the clock. */
const SLACK: Duration = 150;
const STEP: Duration = 20;

const WORKS = 'note begin; sleep 0.1; note end';
const HANGS = "trap '' TERM HUP INT; note begin; while :; do sleep 0.1; done";

/** Leaves a process behind that only SIGKILL ends. */
const LEAVES_DAEMON = "( trap '' TERM HUP INT; while :; do note lives; sleep 0.05; done ) &";

/** A cgroup outside the service's own, like that of a systemd unit. */
const BESIDE = `koi-lost-lease-${process.pid}`;
const besideDirectory = join(cgroupMount() ?? '/nowhere', BESIDE);
const missing = missingCgroups();
if (missing === undefined) {
  test.before(() => mkdirSync(besideDirectory));
  test.after.always(() => rmdirSync(besideDirectory));
}

/** The parts of the time after the end of a lease. */
type Part = 'at once' | 'before the kill' | 'after the kill' | 'when the time is over';

interface Story extends Omit<Loss, 'demoteGrace'> {
  readonly demoteGrace?: Duration;
  /** What this machine lacks for the story. */
  readonly missing?: Missing;
  /** The events that happen once; within a part they happen in this order. */
  readonly happens: Readonly<Partial<Record<Part, readonly string[]>>>;
  /** Whether the hook must be called, at any time. */
  readonly isFenced?: boolean;
  /** Events that must not happen. */
  readonly never?: RegExp;
  /** A log line of the program that takes the services down. */
  readonly says?: RegExp;
  readonly fates?: Readonly<Record<string, Fate>>;
}

const stories: Readonly<Record<string, Story>> = {
  'services without a priority go down at once, the others from high to low': {
    services: {
      '10-low': { demote: WORKS },
      '20-high': { demote: WORKS },
      free: { demote: WORKS },
    },
    happens: {
      'at once': ['free demote begin'],
      'before the kill': [
        'high demote begin',
        'high demote end',
        'low demote begin',
        'low demote end',
      ],
    },
    never: /stop|hook/,
    fates: { low: 'down', high: 'down', free: 'down' },
  },
  'after a failed demote the service is stopped, and only then the next service goes down': {
    services: {
      '10-low': { demote: WORKS },
      '20-high': { demote: 'note begin; exit 3', stop: WORKS },
    },
    happens: {
      'at once': ['high demote begin'],
      'before the kill': ['high stop begin', 'high stop end', 'low demote begin', 'low demote end'],
    },
    never: /hook/,
    says: /high (?:has failed|is killed): .*demote .*3/,
    fates: { low: 'down', high: 'failed' },
  },
  'a running promote is ended first': {
    services: { web: { promote: 'note begin; sleep 30; note end', demote: WORKS } },
    until: 'web promote begin',
    happens: { 'before the kill': ['web demote begin', 'web demote end'] },
    never: /promote end|hook/,
    fates: { web: 'down' },
  },
  'a running status that ignores SIGTERM is ended first': {
    services: { web: { status: `((KOI_IS_PROMOTED)) || exit 0; ${HANGS}`, demote: WORKS } },
    until: 'web status begin',
    happens: { 'before the kill': ['web demote begin', 'web demote end'] },
    never: /hook/,
    fates: { web: 'down' },
  },
  'the reason against a suspension is logged': {
    services: {
      db: { demote: 'echo no cgroup; echo "$KOI_EPOCH no cgroup" >"$KOI_TELL/unsuspended"' },
    },
    happens: {},
    says: /no cgroup/,
  },
  'a running stop continues': {
    services: {
      web: { promote: 'exit 1', stop: 'note begin; sleep 1.3; note end', demote: WORKS },
    },
    until: 'web stop begin',
    demoteGrace: 2_000,
    happens: { 'before the kill': ['web stop end'] },
    never: /demote|hook/,
  },
  'a missing script counts as successful, one that cannot be run as failed': {
    services: {
      missing: { demote: WORKS, stop: WORKS },
      spoilt: { demote: WORKS, stop: WORKS },
    },
    damage: (directory) => {
      const services = join(directory, 'services');
      rmSync(join(services, 'missing/demote'));
      chmodSync(join(services, 'spoilt/demote'), 0o644);
    },
    happens: { 'before the kill': ['spoilt stop begin', 'spoilt stop end'] },
    never: /demote|hook/,
    fates: { missing: 'down', spoilt: 'failed' },
  },
  'an emptied state directory changes nothing': {
    needsDeadman: true,
    services: { '10-low': { demote: WORKS }, '20-high': { demote: WORKS } },
    damage: (directory) => {
      const state = join(directory, 'state');
      for (const name of readdirSync(state)) {
        rmSync(join(state, name), { recursive: true, maxRetries: 3 });
      }
    },
    happens: {
      'before the kill': [
        'high demote begin',
        'high demote end',
        'low demote begin',
        'low demote end',
      ],
    },
    never: /stop|hook/,
  },
  'a cgroup that a service has named is killed with the service': {
    missing,
    services: {
      web: {
        promote: `${LEAVES_DAEMON}
printf %s $! >${besideDirectory}/cgroup.procs
printf '/${BESIDE}\\n' >>"$KOI_TELL/cgroups"`,
        demote: HANGS,
        stop: WORKS,
      },
    },
    happens: {
      'at once': ['web demote begin'],
      'after the kill': ['web stop begin', 'web stop end'],
    },
    never: /hook/,
    fates: { web: 'failed' },
  },
  'L1: if the demote and the stop fail, the hook is called, although the kill finds nothing': {
    services: { disk: { demote: 'exit 32', stop: 'exit 32' }, web: { demote: WORKS } },
    happens: { 'before the kill': ['web demote end'] },
    says: /(still promoted|not gone .*: disk \(stop-failed\))/,
    fates: { disk: 'left', web: 'down' },
    isFenced: true,
  },
  'L1: without a stop script, the demote runs again after the kill': {
    services: { disk: { demote: 'mkdir "$KOI_TELL/tried" && exit 32; note again' } },
    happens: { 'before the kill': ['disk demote again'] },
    never: /hook/,
    fates: { disk: 'failed' },
  },
  'if the demote fails and the stop hangs, the hook is called': {
    services: {
      web: {
        demote: 'note begin; exit 3',
        // It may or may not run again after the kill.
        stop: `mkdir "$KOI_TELL/begun" && note first; ${HANGS}`,
      },
    },
    happens: {
      'before the kill': ['web demote begin', 'web stop first'],
      'when the time is over': ["the hook a'b 1"],
    },
    fates: { web: 'left' },
  },
  'a server that is killed during its suspension needs no hook, although its stop is late': {
    missing,
    services: {
      db: {
        promote: LEAVES_DAEMON,
        demote: `echo $KOI_EPOCH >"$KOI_TELL/in-cgroup"; ${HANGS}`,
        stop: HANGS,
      },
    },
    happens: { 'at once': ['db demote begin'], 'after the kill': ['db stop begin'] },
    never: /hook/,
    fates: { db: 'left' },
  },
  'if a service cannot be taken down, the hook is called': {
    services: { bad: { demote: HANGS, stop: HANGS }, good: { demote: WORKS } },
    happens: {
      'at once': ['bad demote begin'],
      'before the kill': ['good demote end'],
      'after the kill': ['bad stop begin'],
      'when the time is over': ["the hook a'b 1"],
    },
    says: /still promoted|not gone 9\d\d ms after the lease of epoch 1 ended: bad/,
    fates: { bad: 'left', good: 'down' },
  },
};

for (const groupsOnly of [false, true]) {
  const how = groupsOnly ? 'by its process groups' : 'by its cgroup, if there are cgroups';
  Object.assign(stories, {
    [`a hanging service is killed ${how}, and so are those that wait for it; then their stop scripts run`]:
      {
        services: {
          '10-low': { demote: WORKS, stop: WORKS },
          '20-high': { promote: LEAVES_DAEMON, demote: HANGS, stop: WORKS },
        },
        groupsOnly,
        demoteGrace: 2_000,
        happens: {
          'at once': ['high demote begin'],
          'after the kill': ['high stop begin', 'high stop end'],
        },
        never: /low demote|hook/,
        fates: { low: 'failed', high: 'failed' },
      } satisfies Story,
  });
}

for (const [what, story] of Object.entries(stories)) {
  for (const by of ['koi-runner', 'koi-deadman'] as const) {
    skipIfMissing(test.serial, story.missing)(`${by}: ${what}`, async (t) => {
      const { demoteGrace = 1_000, happens, never, says = /./, fates = {} } = story;
      const account = await loseLease(t, { ...story, demoteGrace }, by);
      const { notes, log, isWatched, isDown } = account;
      const { kill, fence } = lostLeaseTimes({ ...PRESETS.default, demoteGrace });
      const parts: readonly (readonly [Part, Duration, Duration])[] = [
        // Safety needs no more. The simulator and deadman-times.test.ts judge how soon the first script starts.
        ['at once', 0, kill],
        ['before the kill', 0, kill],
        ['after the kill', kill - STEP, fence],
        ['when the time is over', fence - STEP, fence + SLACK],
      ];
      const since = notes.filter(({ at }) => at >= 0);
      const told = since.map(({ at, text }) => `${at} ${text}`).join('\n');
      for (const [part, from, to] of parts) {
        const events = happens[part] ?? [];
        const seen = since.flatMap(({ at, text }) => {
          const event = events.find((one) => text.startsWith(one));
          return event === undefined ? [] : [{ at, event }];
        });
        t.deepEqual(
          seen.map(({ event }) => event),
          events,
          `${told}\n${log}`,
        );
        for (const { at, event } of seen) t.true(at >= from && at <= to, `${part}: ${at} ${event}`);
      }
      const survived = since.findLast(({ text }) => text.endsWith('lives'))?.at ?? 0;
      t.true(survived < fence, `${survived}`);
      if (never !== undefined) t.notRegex(told, never);
      t.regex(log, says);
      if (story.isFenced) t.regex(told, /the hook/);
      // W1: the watchdog resets the host in the same cases.
      t.true(isDown !== told.includes('hook') || story.needsDeadman, log);
      for (const [name, fate] of Object.entries(fates)) t.is(account.fates[name], fate, log);
      const left = Object.keys(account.fates).filter((name) => account.fates[name] === 'left');
      t.true(left.every((name) => fates[name] === 'left') || story.needsDeadman, log);
      // If the state directory was emptied, koi-deadman has nothing left to do, and ends. But a living koi-runner
      // writes the files again, and keeps it.
      t.is(isWatched, (by === 'koi-deadman') !== (story.needsDeadman === true));
    });
  }
}

test('M16: koi-deadman demotes a service whose directory has gone, by its copy', async (t) => {
  const loss = {
    services: { web: { demote: 'note "$KOI_IS_REMOVED"' } },
    damage: (directory: string) => rmSync(join(directory, 'services/web'), { recursive: true }),
    demoteGrace: 1_000,
  };
  const { notes, fates, log } = await loseLease(t, loss, 'koi-deadman');
  t.like({ notes, fates }, { notes: [{ text: 'web demote 1' }], fates: { web: 'down' } }, log);
});

for (const by of ['koi-runner', 'koi-deadman'] as const) {
  skipIfMissing(test.serial, missing)(
    `${by}: a daemon that a demote has detached is in its service's cgroup, with a normal priority`,
    async (t) => {
      const demote = `setsid --fork sh -c 'echo $$ >../../daemon; exec sleep 60' >/dev/null 2>&1`;
      const loss = { services: { web: { demote } }, demoteGrace: 1_000 };
      const { daemon, fates, log } = await loseLease(t, loss, by);
      t.is(fates['web'], 'down', log);
      t.false(daemon.isRealTime);
      t.regex(daemon.cgroup, /^0::.*koi-services-\w+\/web/m);
    },
  );
}

test('F3: koi-deadman demotes a service that pauses after its failure', async (t) => {
  const loss = {
    services: {
      web: { promote: 'exit 1', stop: ':', failed: 'note end', demote: 'note "$KOI_REASON"' },
    },
    settings: 'failed: { failover: false }',
    until: 'web failed end',
    demoteGrace: 1_000,
  };
  const { notes, log } = await loseLease(t, loss, 'koi-deadman');
  const afterLease = notes.filter(({ at }) => at >= 0).map(({ text }) => text);
  t.deepEqual(afterLease, ['web demote lost-lease'], log);
});

test('L1: koi-deadman calls no hook for a service that has never come up', async (t) => {
  const mistyped = 'note "$KOI_REASON"; exit 6';
  const loss = {
    services: {
      disk: { promote: 'note end', demote: ':' },
      web: { start: 'exit 6', stop: mistyped, demote: mistyped },
    },
    settings: 'failed: { failover: false }',
    until: 'disk promote end',
    demoteGrace: 1_000,
  };
  const { notes, log, isDown } = await loseLease(t, loss, 'koi-deadman');
  const afterLease = notes.map(({ text }) => text).filter((text) => /lost-lease|hook/.test(text));
  t.deepEqual(afterLease, ['web demote lost-lease', 'web stop lost-lease'], log);
  t.true(isDown, log);
});
