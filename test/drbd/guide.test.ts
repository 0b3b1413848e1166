// Follows guides/drbd.md with Debian's Radicale, cuts the power, and hands the volume back.
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { MarkedPage } from '../static/man/marked-page.ts';
import type { DiskMachine } from './disk-machine.ts';
import { DEVICE, DrbdCluster } from './drbd-cluster.ts';
import { missingForDrbd } from './drbd-layer.ts';

const here = skipIfMissing(test.serial, missingForDrbd());
const page = new MarkedPage('guides/drbd.md');

const CALENDAR = 'curl -fsS -u user:secret http://localhost:5232/user/calendar';

const event = (name: string) =>
  `BEGIN:VCALENDAR\nVERSION:2.0\nBEGIN:VEVENT\nUID:${name}\nDTSTART:20270101T100000Z\n` +
  `SUMMARY:${name}\nEND:VEVENT\nEND:VCALENDAR`;

let cluster: DrbdCluster;

async function typeBlock(mark: string): Promise<string> {
  let said = '';
  for (const { line } of page.lines(mark)) {
    const answer = line.startsWith('koi-setup') ? ' --yes' : '';
    said += await cluster.c.type(`${line.replace('/dev/vg0/app', DEVICE)}${answer} 2>&1`);
  }
  return said;
}

async function untilAnswers(host: DiskMachine, line: string): Promise<string> {
  return await cluster.untilTrue(`Radicale answers on ${host.name}`, async () => {
    const { code, out } = await host.attempt(`sleep 1; ${line}`);
    return code === 0 && `${out}\n`;
  });
}

const addEvent = (host: DiskMachine, name: string) =>
  untilAnswers(host, `${CALENDAR}/${name}.ics -X PUT --data-binary '${event(name)}'`);

async function eventsOn(host: DiskMachine): Promise<readonly string[]> {
  const calendar = await untilAnswers(host, `${CALENDAR}/`);
  return [...calendar.matchAll(/^SUMMARY:(\w+)/gm)].map(([, name = '']) => name).toSorted();
}

test.before(async (t) => {
  t.timeout(900_000);
  cluster = await DrbdCluster.open({
    prepare: (host) =>
      host.type(
        "printf '[auth]\\ntype = none\\n' >/etc/radicale/config; chown -R radicale: /var/lib/radicale",
      ),
  });
  const a = cluster.machine('a');
  await cluster.c.type('koi-admin promote a --wait');
  await a.type('systemctl enable --now radicale');
  await untilAnswers(a, `${CALENDAR}/ -X MKCALENDAR`);
  await addEvent(a, 'before');
});

test.after.always(() => cluster?.close());

here('two commands protect a running Radicale, and a switchover has its events', async (t) => {
  t.timeout(900_000);
  t.log(await typeBlock('add'));
  await addEvent((await cluster.untilReady()).master, 'moved');
  t.log(await typeBlock('switch'));
  t.deepEqual(await eventsOn(cluster.machine('b')), ['before', 'moved']);
});

here('an event from just before a power cut is there afterwards', async (t) => {
  t.timeout(900_000);
  const { master, standby } = await cluster.untilReady();
  await addEvent(master, 'last');
  await master.cutPower();
  t.deepEqual(await eventsOn(standby), ['before', 'last', 'moved']);
  await master.boot();
});

here('after a hand-back, Radicale has its events without koi and DRBD', async (t) => {
  t.timeout(900_000);
  const { master } = await cluster.untilReady();
  t.log(await cluster.c.type('koi-setup hand-back --yes 2>&1'));
  t.deepEqual(await eventsOn(master), ['before', 'last', 'moved']);
  // This stands in for a boot. These hosts have no udev, so systemd would wait for the device in vain.
  await master.type(
    'systemctl stop radicale && umount /var/lib/radicale && mount -a && systemctl start radicale',
  );
  t.deepEqual(await eventsOn(master), ['before', 'last', 'moved']);
  t.regex(await master.type('findmnt -n -o SOURCE /var/lib/radicale'), /^\/dev\/mapper\/data$/m);
});
