// The decisions of `add-service` for systemd timers.
import test from 'ava';
import type { HostSketch, Sketch } from './adding-world.ts';
import { tryAdding } from './memory-adding.ts';

const DATABASE = { '50-db': 'agent: mariadb' };
const TIMER = { isActive: true, job: 'certbot.service', lastRun: 1_000 };
const UNIT = { isActive: true, isEnabled: true };
const CERTBOT = 'systemd-timer unit=certbot';

async function add(line: string, a: HostSketch = {}, b = a, sketch: Partial<Sketch> = {}) {
  const usual = { services: DATABASE, units: { 'certbot.timer': { timer: TIMER } }, unit: UNIT };
  const hosts = { a: { ...usual, ...a }, b: { ...usual, ...b } };
  const result = await tryAdding({ hosts, ...sketch }, line);
  const added = result.world.host('b').services.slice(1);
  return { ...result, added, paths: added.map(({ priority, name }) => `${priority}-${name}`) };
}

test('a timer keeps running on the master, starts last, and cannot fail its host', async (t) => {
  const { said, added, paths } = await add(CERTBOT);
  t.deepEqual(paths, ['99-certbot-timer']);
  t.like(added[0]?.written, { unit: 'certbot.timer', failed: { failover: 'false' } });
  t.regex(said, /\ndisables certbot.timer on a\n.*stops and disables certbot.timer on b/s);
  t.notRegex(said, /makes . master|add-service files/);
});

test('a timer that runs only on a standby causes no switchover', async (t) => {
  const units = { 'certbot.timer': { timer: { ...TIMER, isActive: false } } };
  const { said } = await add(CERTBOT, { units }, {});
  t.regex(said, /READY: certbot-timer runs on a/);
  t.notRegex(said, /makes . master/);
});

test('a timer among units gets its own agent, and none of their checks', async (t) => {
  const check = 'status.master=http://localhost/';
  for (const words of [
    `unit=apache2 ${check} unit=certbot.timer`,
    `${check} unit=certbot.timer unit=apache2`,
    `unit=[certbot.timer,apache2] ${check}`,
  ]) {
    const { added, paths } = await add(`systemd-unit ${words}`);
    t.deepEqual(paths, ['70-apache2', '99-certbot-timer']);
    t.like(
      added.map(({ written }) => written),
      [
        { agent: 'systemd-unit', status: { master: 'http://localhost/' } },
        { agent: 'systemd-timer', status: { master: undefined } },
      ],
    );
  }
  const { failure } = await add(`systemd-unit unit=apache2 unit=certbot.timer ${check}`);
  t.regex(failure, /status.master does not apply to the timer certbot.timer/);
});

test('the stored time of a removed timer is no obstacle', async (t) => {
  t.is((await add(CERTBOT, {}, {}, { remembered: ['certbot-timer'] })).failure, '');
});

test("a timer that starts another service's unit is refused", async (t) => {
  const services = { '70-certbot': 'agent: systemd-unit\nunit: certbot' };
  const refusal = /certbot.timer starts certbot.service, which is the unit of another service/;
  t.regex((await add(CERTBOT, { services })).failure, refusal);
  t.regex((await add('systemd-unit unit=certbot unit=certbot.timer')).failure, refusal);
});

test('a timer that koi has, or gets, is not named as left behind', async (t) => {
  const leftovers = [
    { kind: 'job-unit', name: 'certbot.timer', service: 'certbot.service' },
  ] as const;
  const unit = { ...UNIT, leftovers };
  const advice = /koi-setup add-service systemd-timer unit=certbot.timer/;
  t.regex((await add('systemd-unit unit=apache2', { unit })).said, advice);
  t.notRegex((await add('systemd-unit unit=apache2 unit=certbot.timer', { unit })).said, advice);
  const services = { '99-renew': 'agent: systemd-timer\nunit: certbot' };
  t.notRegex((await add('systemd-unit unit=apache2', { unit, services })).said, advice);
});
