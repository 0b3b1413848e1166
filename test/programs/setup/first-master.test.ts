// Runs the shell line with which `init` waits for the first master and shows the cluster. Time is counted in the
// line's own pauses, so the tests do not wait.
import { spawnSync } from 'node:child_process';
import test, { type ExecutionContext } from 'ava';
import { bashWords } from '../../../services/setup/src/hosts/local-shell.ts';
import { overSsh } from '../../../services/setup/src/hosts/shell-host.ts';
import { lineOf } from '../../../services/setup/src/hosts/shell-lines.ts';
import { HostDirectory } from './host-directory.ts';

/** Returns what `init` shows of a cluster that has a leader after `leader` seconds, and a master after `master`. */
function shown(t: ExecutionContext, leader: number, master: number): string {
  const place = new HostDirectory(t);
  place.write('bin', {
    ssh: '#!/bin/sh\nexec sh -c "$2"\n',
    sleep: '#!/bin/sh\necho "$1" >> HERE/pauses\n',
    'koi-admin': `#!/bin/sh
touch HERE/pauses
awk '{ now += $1 } END {
  code = now < ${leader} ? 3 : now < ${master} ? 1 : 0
  print (code == 3 ? "no leader" : code == 1 ? "no master" : "a master"), "after", now + 0, "s"
  exit code
}' HERE/pauses
`,
  });
  const line = lineOf({ kind: 'show-cluster', host: overSsh('a', 'a', 'root') });
  const env = { PATH: `${place.folder}/bin:${process.env['PATH']}` };
  const { stdout } = spawnSync('bash', bashWords(line), { env, encoding: 'utf8', timeout: 60_000 });
  return stdout.trim();
}

test('init shows the cluster as soon as it has a master', (t) => {
  t.is(shown(t, 1, 2), 'a master after 2 s');
});

test('init outlasts the 10 s for which a first leader waits before it chooses a master', (t) => {
  t.is(shown(t, 3, 14), 'a master after 14 s');
});

test('init shows a cluster that gets no master, or no leader', (t) => {
  t.is(shown(t, 3, 100), 'no master after 15 s');
  t.is(shown(t, 100, 100), 'no leader after 30 s');
});
