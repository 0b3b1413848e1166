// Tests the hidden commands for watchdogs on a real koi.yaml. Files stand in for the devices and for koi-watchdog.
import { chmodSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import test from 'ava';
import { devicesIn, fitAmong } from '../../../services/setup/src/own-host/own-watchdogs.ts';
import { HostDirectory } from './host-directory.ts';
import { quietSession } from './memory/interruptions.ts';

const HEAD =
  '# The shop.\ncluster: shop\nname: a\nelectors: [ { name: a, address: "127.0.0.1:1" } ]\n';

test('write-watchdog sets and removes the key, keeps the rest, and writes nothing invalid', (t) => {
  const host = new HostDirectory(t);
  const text = () => readFileSync(host.config, 'utf8');
  for (const before of [HEAD, `${HEAD}runner:\n  priority: 07 # preferred\n`]) {
    host.write('.', { 'koi.yaml': before });
    t.like(host.setup(['write-watchdog', '--check', 'softdog']), { exit: 0, err: '' });
    t.is(text(), before);
    t.like(host.setup(['write-watchdog', 'softdog']), { exit: 0, err: '' });
    t.true(text().startsWith(before) && text().endsWith('\n  watchdog: softdog\n'), text());
    t.like(host.setup(['write-watchdog']), { exit: 0, err: '' });
    t.is(text(), before);
  }
  host.write('.', { 'koi.yaml': `${HEAD}timing: fast\n` });
  t.regex(host.setup(['write-watchdog', 'softdog']).err, /demoteGrace of at least 1 s/);
  t.is(text(), `${HEAD}timing: fast\n`);
});

test('fit-watchdog takes the first device that suits, or removes the key and warns', async (t) => {
  const host = new HostDirectory(t);
  const directory = dirname(host.config);
  const fit = async (devices: Readonly<Record<string, { identity: string }>>) => {
    const files = Object.entries(devices).map(([name, answer]) => [name, JSON.stringify(answer)]);
    const probe = `#!/bin/sh\ncd ${directory}\ncat "$2" || echo '{"problem":"it is missing"}'\n`;
    const config = `${HEAD}runner: { watchdog: ${directory}/watchdog7 }\n`;
    host.write('.', { ...Object.fromEntries(files), probe, 'koi.yaml': config });
    for (const [name, { identity }] of Object.entries(devices))
      host.write(`class/${name}`, { identity: `${identity}\n` });
    chmodSync(join(directory, 'probe'), 0o755);
    const lines: string[] = [];
    const session = {
      ...quietSession(lines),
      options: { output: 'text', config: host.config },
    } as const;
    await fitAmong(() => devicesIn(directory, join(directory, 'class'), join(directory, 'probe')))(
      session,
      [],
      {},
    );
    const key = /watchdog: (\S+)/.exec(readFileSync(host.config, 'utf8'))?.[1];
    return `${key}; ${lines}`.replaceAll(`${directory}/`, '');
  };
  const soft = { identity: 'Software Watchdog', shortest: 1_000 };
  const quick = { identity: 'i6300ESB timer', shortest: 1_000 };
  const slow = { ...quick, shortest: 3_000 };
  const early = { ...quick, identity: 'HPE iLO2+ HW Watchdog Timer' };
  t.regex(
    await fit({ watchdog: quick }),
    /^undefined; warning: a has no usable watchdog .*softdog: it is missing/,
  );
  t.is(
    await fit({
      softdog: soft,
      watchdog0: soft,
      watchdog1: slow,
      watchdog3: early,
    }),
    'softdog; a will use softdog, because it has no usable device (watchdog7: it is missing; ' +
      'watchdog1: its shortest timeout is 3 s, but timing.demoteGrace is only 1 s)',
  );
  t.regex(
    await fit({ watchdog10: quick, watchdog2: quick }),
    /^watchdog2; a will use watchdog2 \(i6300ESB/,
  );
});
