// V11: tests the survey of a volume's owners, and its comparison on a standby. Scripts stand in for two programs.
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { until } from '@koi/lib/base/until.fixture';
import test, { type ExecutionContext } from 'ava';
import { OwnerSurvey } from './owner-survey.ts';

const GETENT = `#!/bin/sh
file=$(dirname "$0")/$2
shift 2
[ $# = 0 ] && exec cat "$file"
for key; do grep -E "^($key:|[^:]*:x:$key:)" "$file"; done
`;

/** Only root can give files away. So this runs the real find, and takes a number in a file's name for its owner. */
const FIND = `#!/bin/sh
for word; do shift; case $word in *%U*) word='passwd:%f\\ngroup:0\\n' ;; esac; set -- "$@" "$word"; done
PATH=\${PATH#*:} find "$@" | grep -E ':[0-9]+$'
`;

/** Makes a volume in which each of the IDs owns one deeply nested file. `setUsers` replaces this host's accounts. */
function stage(t: ExecutionContext, ids: readonly number[]) {
  const [place, path] = [mkdtempSync(`${tmpdir()}/koi-owners-`), process.env['PATH']];
  t.teardown(() => {
    process.env['PATH'] = path;
    rmSync(place, { recursive: true });
  });
  process.env['PATH'] = `${place}:${path}`;
  writeFileSync(`${place}/getent`, GETENT, { mode: 0o755 });
  writeFileSync(`${place}/find`, FIND, { mode: 0o755 });
  writeFileSync(`${place}/group`, 'root:x:0:\n');
  mkdirSync(`${place}/volume/a/b/c`, { recursive: true });
  for (const id of ids) writeFileSync(`${place}/volume/a/b/c/${id}`, '');
  const setUsers = (nameOf: (id: number) => string) =>
    writeFileSync(`${place}/passwd`, ids.map((id) => `${nameOf(id)}:x:${id}:0:::\n`).join(''));
  setUsers((id) => `user${id}`);
  return { volume: `${place}/volume`, setUsers };
}

/** Surveys the volume as a master. Returns a function that compares this host with the result, as a standby. */
async function surveyed(t: ExecutionContext, volume: string) {
  const master = new OwnerSurvey(t.log);
  await until(() => master.ownersOf(volume, 1, []) !== undefined);
  const { owners = [], ranges = [] } = master.ownersOf(volume, 1, []) ?? {};
  return async () => {
    const standby = new OwnerSurvey(t.log);
    await until(() => standby.compare(owners, ranges) !== undefined);
    return standby.compare(owners, ranges);
  };
}

test.serial('V11: an owner counts at any depth', async (t) => {
  const { volume, setUsers } = stage(t, [104]);
  const compare = await surveyed(t, volume);
  setUsers(() => 'sshd');
  t.deepEqual((await compare())?.strangers, [{ table: 'passwd', name: 'user104', number: 104 }]);
});

test.serial('V11: the last of a hundred owners counts', async (t) => {
  const { volume, setUsers } = stage(
    t,
    Array.from({ length: 100 }, (_, index) => 1_000 + index),
  );
  const compare = await surveyed(t, volume);
  t.deepEqual(await compare(), { strangers: [], differingRanges: [] });
  setUsers((id) => (id === 1_099 ? 'other' : `user${id}`));
  t.like(await compare(), { strangers: [], differingRanges: [{ table: 'passwd', to: 1_099 }] });
});
