// Tests that a program gets the limits and the umask of a unit.
import { execFileSync } from 'node:child_process';
import test from 'ava';
import { limitedCommand } from './server-unit.ts';

function under(unit: string, script: string) {
  const said: string[] = [];
  const command = limitedCommand({ read: () => unit }, ['sh', '-c', script], {
    say: (text) => said.push(text),
  });
  return { out: execFileSync(...command, { encoding: 'utf8' }).trim(), said };
}

test('a program gets the soft limit, the hard limit and the umask', (t) => {
  const unit = 'UMask=0027\nLimits=core 0 0,nofile 300 400\n';
  t.deepEqual(under(unit, 'ulimit -Sn; ulimit -Hn; umask'), { out: '300\n400\n0027', said: [] });
});

test('a limit that the host does not allow is lowered and named', (t) => {
  const { out } = under('', 'ulimit -Hn');
  t.deepEqual(under('UMask=0022\nLimits=nofile unlimited unlimited\n', 'ulimit -Sn'), {
    out,
    said: [
      `the server's nofile limit is ${out} instead of unlimited, because that is the maximum on this host`,
    ],
  });
});
