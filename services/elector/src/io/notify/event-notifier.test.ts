// Tests which events are reported and how often, through changes of the leader and failures of the receiver.
import { chmodSync, existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import type { Notify, Receiver } from '@koi/lib/config/config';
import { createClock } from '@koi/lib/loop/clock';
import test, { type ExecutionContext } from 'ava';
import type { Decision } from '../../core/facts/charter.ts';
import type { Deliveries } from '../../core/facts/host-condition.ts';
import { emptyView } from '../admin/admin-stage.fixture.ts';
import { Courier } from './courier.ts';
import { EventNotifier } from './event-notifier.ts';
import { type Notice, openReceiver } from './receiver.fixture.ts';

function event(number: number, part: Partial<Decision> = {}): Decision {
  const told = { term: 1, epoch: 1, subject: 'b', rule: 'only-one', rejected: [] } as const;
  return { number, kind: 'decision', at: Date.now(), text: `event ${number}`, ...told, ...part };
}

/** What outlives a leader: a part of the charter, and the heartbeats of the electors that live. */
const charter = () => ({
  events: [event(1)] as Decision[],
  notified: 1 as number | undefined,
  heartbeats: new Map<object, Deliveries | undefined>(),
});

/** `to` gets all decisions, unless it is for `people`. */
function lead(t: ExecutionContext, kept: ReturnType<typeof charter>, to: Receiver, people = false) {
  const warned: string[] = [];
  const notify: Notify = {
    people: people ? to : undefined,
    after: 0,
    decisions: people ? [] : [to],
  };
  const courier = new Courier(
    { warn: (text: unknown) => void warned.push(String(text)) },
    [10, 2_000],
  );
  const state = { leads: true, commits: true, lives: true };
  const others = () =>
    [...kept.heartbeats].flatMap(([who, told]) => (who === state ? [] : (told ?? [])));
  const notifier = new EventNotifier({
    cluster: 'shop',
    clock: createClock(),
    courier,
    handover: 50,
    notify: () => notify,
    core: {
      get events() {
        return state.leads ? kept.events : undefined;
      },
      get notified() {
        return kept.notified;
      },
      cluster: () => emptyView,
      deliveriesOfOthers: () => ({
        sending: others().flatMap(({ sending }) => sending),
        sent: others().flatMap(({ sent }) => sent),
      }),
    },
    keep: (number) => {
      if (state.commits) kept.notified = Math.max(number, kept.notified ?? 0);
    },
    publishDeliveries: (deliveries) => state.lives && kept.heartbeats.set(state, deliveries),
    onFault: (error) => t.fail(String(error)),
  });
  notifier.review();
  return {
    notifier,
    courier,
    warned,
    state,
    die() {
      Object.assign(state, { leads: false, lives: false });
      kept.heartbeats.delete(state);
    },
    happens(...events: readonly Decision[]) {
      kept.events.push(...events);
      notifier.review();
    },
  };
}

async function receiving(t: ExecutionContext, answer?: (notice: Notice) => number) {
  const receiver = await openReceiver(answer);
  t.teardown(() => receiver.close());
  return { ...receiver, notify: { kind: 'webhook', url: receiver.url } as const };
}

test('each decision is reported, and each failover when it is over, and nothing else', async (t) => {
  const { notices, notify, until } = await receiving(t);
  const leader = lead(t, charter(), notify);
  const at = Date.now();
  const change = { kind: 'change', at } as const;
  leader.happens(
    event(2, { ...change, rule: 'not-heard', text: 'b has not been heard' }),
    event(3, { subject: 'c', epoch: 2, at: at + 2_000, text: 'c is promoted' }),
    event(4, { ...change, subject: 'c', epoch: 2, rule: 'promoted', at: at + 2_100 }),
  );
  await until(() => notices.length === 2);
  t.deepEqual(
    notices.toSorted((one, other) => one.number - other.number).map(({ text }) => text),
    ['shop: c is promoted', 'shop: failover from b to c: nobody was master for at least 2.1 s'],
  );
});

test('an event of a service group names the group, and counts separately', async (t) => {
  const { notices, notify, until } = await receiving(t);
  const leader = lead(t, charter(), notify);
  const at = Date.now();
  const change = { kind: 'change', at, group: 'web' } as const;
  leader.happens(
    event(2, { epoch: 2, group: 'web', text: 'b is promoted' }),
    event(3, { ...change, epoch: 2, rule: 'not-heard', text: 'b has not been heard' }),
    event(4, { subject: 'd', epoch: 3, at: at + 1_000, text: 'd is promoted' }),
    event(5, { subject: 'c', epoch: 4, group: 'web', at: at + 2_000, text: 'c is promoted' }),
    event(6, { ...change, subject: 'c', epoch: 4, rule: 'promoted', at: at + 2_100 }),
  );
  await until(() => notices.length === 4);
  t.deepEqual(
    notices
      .toSorted((one, other) => one.number - other.number)
      .map(({ text, group }) => [text, group]),
    [
      ['shop, group web: b is promoted', 'web'],
      ['shop: d is promoted', undefined],
      ['shop, group web: c is promoted', 'web'],
      ['shop, group web: failover from b to c: nobody was master for at least 2.1 s', 'web'],
    ],
  );
});

test('the next leader repeats what a dead one may not have sent', async (t) => {
  let isStuck = true;
  const { notices, notify, until } = await receiving(t, ({ number }) => {
    return number === 2 && isStuck ? 0 : 200;
  });
  const kept = charter();
  const first = lead(t, kept, notify);
  first.happens(event(2), event(3));
  await until(() => notices.length === 1);
  t.is(kept.notified, 1);
  isStuck = false;
  first.die();
  const second = lead(t, kept, notify);
  second.happens(event(4, { term: 2 }));
  await until(() => kept.notified === 4);
  t.deepEqual(
    notices.map(({ number }) => number),
    [2, 2, 3, 4],
  );
});

for (const successor of ['another elector', 'the same elector']) {
  test(`a leader loses its lease just after it has notified: ${successor} repeats nothing`, async (t) => {
    const { notices, notify, until } = await receiving(t);
    const kept = charter();
    const first = lead(t, kept, notify);
    first.state.commits = false;
    first.happens(event(2), event(3));
    await until(() => kept.heartbeats.get(first.state)?.sent.length === 2);
    t.true(first.notifier.isBusy);
    const isSame = successor === 'the same elector';
    Object.assign(first.state, { leads: isSame, commits: isSame });
    (isSame ? first : lead(t, kept, notify)).happens(event(4, { term: 2 }));
    await until(() => kept.notified === 4);
    t.deepEqual(notices.map(({ number }) => number).toSorted(), [2, 3, 4]);
  });
}

test('a notification that an earlier leader still sends is left to it, until that leader dies', async (t) => {
  let answers = 0;
  const { notices, notify, until } = await receiving(t, () => (answers++ === 0 ? 0 : 200));
  const kept = charter();
  const first = lead(t, kept, notify);
  first.happens(event(2));
  await until(() => notices.length === 1);
  first.state.leads = false;
  const second = lead(t, kept, notify);
  second.happens(event(3, { term: 2 }));
  await sleep(500);
  t.deepEqual([notices.length, kept.notified], [1, 1]);
  first.die();
  second.notifier.review();
  await until(() => kept.notified === 3);
  t.deepEqual(
    notices.map(({ number }) => number),
    [2, 2, 3],
  );
});

test('people get a failover and each turn of the protection, and nothing else', async (t) => {
  const { notices, notify, until } = await receiving(t);
  const kept = charter();
  const change = { kind: 'change', subject: '' } as const;
  lead(t, kept, notify, true).happens(
    event(2, { ...change, rule: 'protected' }),
    event(3, { rule: 'promote', subject: 'a' }),
    event(4, { rule: 'target', subject: 'a', epoch: 2 }),
    event(5, { ...change, rule: 'promoted', subject: 'a', epoch: 2 }),
    event(6, { ...change, rule: 'not-heard', subject: 'a', epoch: 2 }),
    event(7, { epoch: 3 }),
    event(8, { ...change, rule: 'promoted', subject: 'b', epoch: 3 }),
    event(9, { ...change, rule: 'unprotected', text: 'no longer protected' }),
    event(10, { ...change, rule: 'unprotected', text: 'still not protected' }),
    event(11, { ...change, rule: 'protected', group: 'web' }),
    event(12, { ...change, rule: 'protected', text: 'protected again' }),
    event(13, { ...change, rule: 'down', text: 'down' }),
    event(14, { ...change, rule: 'down', text: 'still down' }),
    event(15, { ...change, rule: 'up', text: 'up again' }),
  );
  await until(() => kept.notified === 15);
  t.deepEqual(
    notices.map(({ kind, text }) => `${kind} ${text}`),
    [
      'failover shop: failover: b has taken over from a',
      'unprotected shop: no longer protected',
      'protected shop: protected again',
      'down shop: down',
      'up shop: up again',
    ],
  );
});

test('a failed delivery is retried, then given up with a reason that contains no secret', async (t) => {
  let answers = 0;
  const { notices, notify, until } = await receiving(t, ({ number }) => {
    answers += 1;
    return number === 2 && answers === 2 ? 200 : 500;
  });
  const kept = charter();
  const leader = lead(t, kept, notify);
  leader.happens(event(2));
  await until(() => kept.notified === 2);
  t.is(notices.length, 2);
  t.deepEqual(leader.courier.warnings([notify]), []);
  leader.happens(event(3));
  await until(() => leader.courier.failed === 1 && kept.notified === 3);
  const reason = 'the web server answered 500';
  t.deepEqual(leader.warned, [
    `could not send the notification for event 3 (shop: event 3): ${reason}: thanks`,
  ]);
  t.deepEqual(leader.courier.warnings([notify]), [`notifications are failing: ${reason}`]);
  t.deepEqual(leader.courier.warnings([{ ...notify, url: `${notify.url}2` }]), []);
});

test('earlier events are not reported when `notify` is set', async (t) => {
  const { notices, notify, until } = await receiving(t);
  const kept = { ...charter(), events: [event(1), event(2)], notified: undefined };
  const leader = lead(t, kept, notify);
  await until(() => kept.notified === 2);
  leader.happens(event(3, { at: Date.now() - 3_600_000 }), event(4));
  await until(() => notices.length > 0);
  t.deepEqual(
    notices.map(({ number }) => number),
    [4],
  );
});

test('a program gets the event in its environment and on its standard input', async (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'koi-notify-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  const file = join(folder, 'notify');
  writeFileSync(
    file,
    `#!/bin/sh\necho "$KOI_KIND $KOI_NUMBER $KOI_TEXT" >'${file}.1'\ncat >'${file}.2'\nmv '${file}.1' '${file}.done'\n`,
  );
  chmodSync(file, 0o755);
  const kept = charter();
  lead(t, kept, { kind: 'program', file }).happens(event(2));
  const { until } = await receiving(t);
  await until(() => existsSync(`${file}.done`) && kept.notified === 2);
  t.is(readFileSync(`${file}.done`, 'utf8'), 'decision 2 shop: event 2\n');
  t.is(JSON.parse(readFileSync(`${file}.2`, 'utf8')).text, 'shop: event 2');
});
