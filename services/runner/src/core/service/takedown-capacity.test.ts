// Tests how many services a host promotes, and what it reports about the others.
import test from 'ava';
import { definition, Trial } from '../runner-core.fixture.ts';

interface Host {
  readonly count: number;
  readonly priorities: number;
  /** How long it takes to start a script. */
  readonly cost: number;
  readonly demoteGrace?: number;
}

function finishSlowly(trial: Trial, cost: number): void {
  for (let [next] = trial.running.values(); next !== undefined; [next] = trial.running.values()) {
    trial.now += cost;
    trial.feed({ kind: 'script-started', run: next.run, processId: 4711 });
    trial.end(next.service);
  }
}

function standbyOf({ count, priorities, cost, demoteGrace = 1_000 }: Host): Trial {
  const trial = new Trial({ demoteGrace });
  trial.pass(0);
  trial.folder(...Array.from({ length: count }, (_, n) => definition(`s${n}`, n % priorities)));
  trial.assign();
  finishSlowly(trial, cost);
  return trial;
}

/** Returns how many services are promoted. */
function promote(trial: Trial, cost: number): number {
  trial.promote(1, 600_000);
  finishSlowly(trial, cost);
  return trial.runner.services.filter(({ state }) => state === 'promoted').length;
}

function checksOf(trial: Trial): readonly string[] {
  const checks = trial.runner.services.flatMap(({ checks = [] }) => checks);
  return checks.map(({ name, result, text }) => `${name} ${result}: ${text}`);
}

const HOSTS: readonly (readonly [string, Host, number])[] = [
  ['70 services in ten priorities fit', { count: 70, priorities: 10, cost: 3 }, 70],
  ['100 services do not, because of koi-reaper', { count: 100, priorities: 10, cost: 3 }, 73],
  ['each priority takes its time', { count: 100, priorities: 100, cost: 3 }, 40],
  ['a quick host leaves time for koi-deadman', { count: 140, priorities: 1, cost: 0 }, 80],
  ['a slow host promotes fewer', { count: 60, priorities: 1, cost: 10 }, 26],
  ['the slowest host promotes 24', { count: 60, priorities: 1, cost: 90 }, 24],
];

for (const [title, host, promoted] of HOSTS) {
  test(`M4: ${title}`, (t) => {
    const trial = standbyOf(host);
    t.is(promote(trial, host.cost), promoted);
    const waiting = trial.runner.services.filter(({ failure }) =>
      failure.includes('it is waiting'),
    );
    t.is(waiting.length, host.count - promoted);
    t.is(checksOf(trial).length, promoted < host.count ? 1 : 0);
  });
}

test('M4: even a standby names a demoteGrace, and that is enough', (t) => {
  const host = { count: 60, priorities: 10, cost: 10 };
  const [check = ''] = checksOf(standbyOf(host));
  const [, grace] =
    /^demotes-in-time failed: .* of 60 .* timing.demoteGrace to (\d+)ms/.exec(check) ?? [];
  t.true(Number(grace) <= 4_000, check);
  t.is(promote(standbyOf({ ...host, demoteGrace: Number(grace) }), host.cost), 60);
});

test('M4: a host that was slow only for a while promotes all services', (t) => {
  const trial = standbyOf({ count: 60, priorities: 1, cost: 10 });
  t.is(promote(trial, 1), 60);
  t.deepEqual(checksOf(trial), []);
});

test("M4: an agent's service counts like three empty ones", (t) => {
  const settings = { agent: '/usr/share/koi/agents/command', shared: [], variables: {} };
  const place = { kind: 'directory', directory: '/etc/koi/services/s', settings } as const;
  const services = Array.from({ length: 40 }, (_, n) => ({ ...definition(`s${n}`), place }));
  t.is(promote(Trial.standby(...services), 1), 26);
});

test('M4: a group promotes fewer services next to other groups, but keeps an equal share', (t) => {
  const nextTo = (...loads: number[]) => {
    const trial = standbyOf({ count: 45, priorities: 1, cost: 0 });
    trial.feed({ kind: 'other-groups', loads });
    return promote(trial, 0);
  };
  t.deepEqual([nextTo(10), nextTo(25, 25), nextTo(500)], [45, 30, 39]);
});
