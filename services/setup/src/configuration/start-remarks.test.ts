// Tests what add-service says about a server's variables and its unit.
import test from 'ava';
import { compareStartEnvironment, startRemarks } from './start-remarks.ts';

const UNIT = {
  name: 'mariadb.service',
  text: [
    '# /usr/lib/systemd/system/mariadb.service\n[Service]\nProtectHome=true\nLimitCORE=0',
    '# /etc/systemd/system/mariadb.service.d/own.conf\n[Unit]\nAfter=x\n[Service]\nNice=1\nLimitNOFILE=9',
    '# /run/systemd/system/mariadb.service.d/zz-koi-guard-db.conf\n[Service]\nExecStart=/bin/true',
  ].join('\n\n'),
  variables: { TZ: 'UTC', MYSQLD_OPTS: '--memlock' },
};

test("only the administrator's own additions are named", (t) => {
  t.deepEqual(
    compareStartEnvironment(['KEY'], UNIT, {
      unit: 'own.service',
      names: ['HOME', 'TZ', 'KEY', 'TYPED'],
    }),
    {
      variables: ['KEY', 'TZ'],
      limits: ['LimitNOFILE='],
      leftBehind: [
        'the variables TYPED',
        'Nice= of mariadb.service',
        'the variables and limits of own.service',
        'the options from MYSQLD_OPTS',
      ],
    },
  );
});

test('a standby is told what it lacks', (t) => {
  const key = '17/main';
  const first = { name: 'a', server: { key, variables: ['KEY', 'TZ'], limits: ['UMask='] } };
  t.deepEqual(startRemarks({ name: 'b', server: { ...first.server, variables: ['TZ'] } }, first), [
    'the server on b does not set KEY, but the one on a does: ' +
      'add the same settings to /etc/postgresql/17/main/environment. ' +
      'If koi is already running the server by then, run `koi-admin restart b`',
  ]);
  t.is(startRemarks({ name: 'b', server: undefined }, first).length, 2);
});
