// Tests which probes are tried, kept and forgotten.
import { setImmediate as settled } from 'node:timers/promises';
import anyTest from 'ava';
import { Refusal } from './repeated-probe.ts';
import { awaitFirstResults, type Schedules, TakeoverProbes } from './takeover-probes.ts';

// The tests set the clock of the whole process.
const test = anyTest.serial;

/** The clock stands still, unless a test lets time pass. */
let time = 0;
performance.now = () => time;

function schedulesWith(password: string): Schedules {
  const every = Number.POSITIVE_INFINITY;
  return {
    client: { every, circumstances: '' },
    login: () => ({ every, circumstances: password }),
  };
}

function probesOfHosts(disk = async () => {}) {
  const tried: string[] = [];
  const attempts = {
    disk() {
      tried.push('disk');
      return disk();
    },
    client: async () => tried.push('client'),
    async logIn(host: string) {
      tried.push(host);
      if (host === 'refusing') throw new Refusal('wrong password');
      return host === 'dead' ? await new Promise<string>(() => {}) : `answer of ${host}`;
    },
  };
  return { tried, probes: new TakeoverProbes(attempts, () => {}) };
}

test('each peer has its own result and answer, until it is no peer', async (t) => {
  const { probes } = probesOfHosts();
  await probes.refresh(['b', 'refusing'], schedulesWith('one'));
  t.like(probes.results.logins.get('refusing'), { failure: { kind: 'refused' } });
  t.deepEqual([probes.peer('b'), probes.peer('refusing')], ['answer of b', undefined]);
  await probes.refresh(['refusing'], schedulesWith('one'));
  t.deepEqual([[...probes.results.logins.keys()], probes.peer('b')], [['refusing'], undefined]);
});

test('a login is repeated at once only in other circumstances', async (t) => {
  const { probes, tried } = probesOfHosts();
  for (const password of ['one', 'one', 'two']) {
    await probes.refresh(['b'], schedulesWith(password));
    await settled();
  }
  t.deepEqual(
    tried.filter((one) => one !== 'disk'),
    ['client', 'b', 'b'],
  );
});

test('with a silent server only the disks are tried, and the result of its client is forgotten', async (t) => {
  const { probes, tried } = probesOfHosts();
  await probes.refresh(['b'], undefined);
  t.deepEqual(tried, ['disk']);
  await probes.refresh(['b'], schedulesWith('one'));
  await probes.refresh(['b'], undefined);
  t.deepEqual([probes.results.client, probes.peer('b')], [undefined, 'answer of b']);
});

test('the look that finds a server silent also finds that its disk has just filled up', async (t) => {
  let isFull = false;
  const { probes } = probesOfHosts(async () => {
    await settled();
    if (isFull) throw new Refusal('it is full');
  });
  await probes.refresh([], schedulesWith('one'));
  isFull = true;
  time += 1_000;
  await probes.refresh([], undefined);
  t.is(probes.results.disk?.failure?.why, 'it is full');
});

test('with a silent server, only the first look waits for a disk that hangs', async (t) => {
  let hangs = false;
  const { probes, tried } = probesOfHosts(() => (hangs ? new Promise(() => {}) : settled()));
  await probes.refresh([], undefined);
  hangs = true;
  const look = () => {
    time += 1_000;
    return Promise.race([probes.refresh([], undefined).then(() => 'ends'), settled('waits')]);
  };
  t.deepEqual([await look(), await look(), tried], ['waits', 'ends', ['disk', 'disk']]);
});

test('a status does not wait for a dead peer', async (t) => {
  const { probes } = probesOfHosts();
  await awaitFirstResults(probes.refresh(['b', 'dead'], schedulesWith('one')), true);
  t.is(probes.peer('b'), 'answer of b');
});
