// Tests the shell functions in koi-service.sh with which scripts report to koi. koi-runner must receive any text
// unchanged, from each shell that may be /bin/sh.
import { existsSync, readdirSync, readFileSync, statSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { ROOT, TrialService } from './trial-service.ts';

/** Runs lines that use these functions. */
function say(service: TrialService, shell: string, lines: string, ...values: readonly string[]) {
  const text = `. '${ROOT}/packaging/koi-service.sh'\n${lines}\necho went on`;
  return service.runCommand([shell, '-euc', text, 'script', ...values], service.environment('x'));
}

function told(service: TrialService, name: string): string {
  return readFileSync(join(service.tell, name), 'utf8');
}

for (const shell of ['dash', 'bash']) {
  const title = (text: string) => `${shell}: ${text}`;

  test(title('data is reported unchanged, and only numbers are accepted'), (t) => {
    const service = new TrialService({});
    t.teardown(() => service.remove());
    for (const data of ['0', '3.16777216', '1.2.3.4.5.6.7.8', '9223372036854775807']) {
      t.deepEqual(say(service, shell, 'koi_tell_data "$1"', data), { code: 0, said: 'went on' });
      t.is(told(service, 'data'), data);
    }
    for (const data of ['', '-1', '1..2', '.1', '1.', 'a', '1 2', '1\n2', '1.2.3.4.5.6.7.8.9']) {
      const { code, said } = say(service, shell, 'koi_tell_data "$1"', data);
      t.deepEqual(
        [code, said.startsWith('koi_tell_data expects up to 8 whole numbers')],
        [1, true],
      );
    }
    t.is(told(service, 'data'), '9223372036854775807');
    t.deepEqual(readdirSync(service.tell), ['data'], 'nothing is left of how it was written');
  });

  test(title('any text of up to 1024 bytes is kept'), (t) => {
    const service = new TrialService({});
    t.teardown(() => service.remove());
    for (const text of ['timeline 3', '', 'a\nb\n', '\\n %s $(id) `id` "\' *', 'é'.repeat(512)]) {
      t.deepEqual(say(service, shell, 'koi_keep "$1"', text), { code: 0, said: 'went on' });
      t.is(told(service, 'value'), text);
    }
    const refusal = { code: 1, said: 'koi_keep can store at most 1024 bytes' };
    t.deepEqual(say(service, shell, 'koi_keep "$1"', 'é'.repeat(513)), refusal);
  });

  test(title('a position or a host cannot add a report of its own'), (t) => {
    const service = new TrialService({});
    t.teardown(() => service.remove());
    for (const report of ['koi_tell_position', 'koi_tell_replicas']) {
      const refusal = { code: 1, said: `${report} expects a single line of text` };
      t.deepEqual(say(service, shell, `${report} "$1"`, '1.2\naccept-loss'), refusal);
    }
    t.is(say(service, shell, 'koi_tell_position 1.2').code, 0);
    t.is(told(service, 'replication'), 'position 1.2\n');
  });

  test(title('declining ends the script'), (t) => {
    const service = new TrialService({});
    t.teardown(() => service.remove());
    const why = 'eth0 has no carrier, \\n';
    t.deepEqual(say(service, shell, 'koi_decline "$1"', why), { code: 94, said: why });
    t.is(told(service, 'declined'), why);
  });

  test(title('a status says when the next one is needed'), (t) => {
    const service = new TrialService({});
    t.teardown(() => service.remove());
    t.is(say(service, shell, 'koi_rest 10000').said, 'went on');
    t.is(told(service, 'rest'), '10000');
    const { code, said } = say(service, shell, 'koi_rest 10s');
    t.deepEqual([code, said], [1, 'koi_rest expects milliseconds such as 10000, not "10s"']);
  });

  test(title('what needs a restart is reported again by each status'), (t) => {
    const service = new TrialService({});
    t.teardown(() => service.remove());
    const file = join(service.tell, 'pending');
    for (const none of ['koi_tell_pending', 'koi_tell_pending ""']) {
      t.is(say(service, shell, none).said, 'went on');
      t.false(existsSync(file));
    }
    for (const text of ['max_connections', 'a "b" \\n %s']) {
      t.is(say(service, shell, 'koi_tell_pending "$1"', text).said, 'went on');
      t.is(told(service, 'pending'), text);
    }
    t.is(say(service, shell, 'koi_tell_pending').said, 'went on');
    t.is(told(service, 'pending'), '');
  });

  test(title('a script can request a status'), (t) => {
    const service = new TrialService({});
    t.teardown(() => service.remove());
    t.is(say(service, shell, 'koi_ask_status').said, 'went on');
    t.true(existsSync(join(service.folder, 'tell/ask/50-trial')));
  });

  test(title('a script can request more time, unless there is a fixed limit'), (t) => {
    const service = new TrialService({});
    t.teardown(() => service.remove());
    const ask = (value: string, changes = {}) =>
      service.runCommand(
        [
          shell,
          '-euc',
          `. '${ROOT}/packaging/koi-service.sh'\nkoi_need_time "$1"`,
          'script',
          value,
        ],
        { ...service.environment('promote'), ...changes },
      ).code;
    for (const limit of [{ KOI_TIME_SET: '1' }, { KOI_REASON: 'lost-lease' }]) {
      t.is(ask('60000', limit), 1);
    }
    for (const wrong of ['', '-1', '1m', '1000000000000']) t.is(ask(wrong), 1);
    t.false(existsSync(join(service.tell, 'until')));
    const before = uptime() * 1_000;
    t.is(ask('60000'), 0);
    const askedAt = Number(told(service, 'until')) - 60_000;
    t.true(askedAt >= before - 1_000 && askedAt <= uptime() * 1_000 + 1_000, `${askedAt - before}`);
  });

  test(title('each cgroup is named once'), (t) => {
    const service = new TrialService({});
    t.teardown(() => service.remove());
    const lines = 'koi_kill_cgroup "$1"\nkoi_kill_cgroup "$2"\nkoi_kill_cgroup "$1"';
    const names = ['/system.slice/a b\\x2dc.service', '/system.slice/d.service'];
    t.is(say(service, shell, lines, ...names).said, 'went on');
    t.is(told(service, 'cgroups'), `${names.join('\n')}\n`);
    for (const name of ['', '/', 'a.service', '/a\n/b']) {
      const { code, said } = say(service, shell, 'koi_kill_cgroup "$1"', name);
      t.deepEqual([code, said.startsWith('koi_kill_cgroup expects a path')], [1, true], name);
    }
  });

  test(title('only the owner can read the reports, with any umask'), (t) => {
    const service = new TrialService({});
    t.teardown(() => service.remove());
    const words = [
      'umask 000',
      'koi_keep a',
      'koi_tell_pending a',
      'koi_kill_cgroup /a',
      'koi_ask_status',
      'umask',
    ];
    t.regex(say(service, shell, words.join('\n')).said, /^0*\nwent on$/);
    for (const name of ['value', 'pending', 'cgroups', '../ask/50-trial']) {
      t.is(statSync(join(service.tell, name)).mode & 0o777, 0o600, name);
    }
  });

  test(title('without koi-runner the functions do not fail'), (t) => {
    const service = new TrialService({});
    t.teardown(() => service.remove());
    const words = [
      'tell_data 1',
      'tell_pending a',
      'keep a',
      'ask_status',
      'kill_cgroup /a',
      'decline no',
    ];
    const lines = words.map((word) => `koi_${word}`).join('\n');
    const text = `. '${ROOT}/packaging/koi-service.sh'\n${lines}`;
    const { KOI_TELL: _, ...env } = service.environment('x');
    const { code, said } = service.runCommand([shell, '-euc', text], env);
    t.is(code, 94);
    const functions = said.match(/koi_\w+(?= has no effect: KOI_TELL)/g);
    t.deepEqual(
      functions,
      words.map((word) => `koi_${word.split(' ')[0]}`),
    );
  });
}
