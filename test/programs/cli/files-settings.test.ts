// Tests what `check-config` says about services of the agent files.
import test, { type ExecutionContext } from 'ava';
import { koiAdmin } from './koi-admin.ts';
import { TrialHost } from './trial-host.ts';

async function check(t: ExecutionContext, services: Readonly<Record<string, string>>) {
  const host = new TrialHost(t);
  for (const [name, text] of Object.entries(services))
    host.write(`${name}/koi-service.yaml`, text.replace('HERE', host.folder), 0o644);
  return (await koiAdmin(['check-config', host.config])).err;
}

const FILES = 'agent: files\ndirectory: /srv/a\n';

test.serial('R9: a refused directory or pattern has its line and remedy', async (t) => {
  const err = await check(t, {
    files: 'agent: files\ndirectory:\n- /srv/a\n- /var/lib/mysql/x\nexclude: "*"\n',
  });
  t.regex(err, /yaml:4:3: directory.*use the agent for that database/);
  t.regex(err, /yaml:5:10: exclude.*would exclude every file/);
});

test.serial('files are compared with koi.yaml, and with those of all groups', async (t) => {
  const err = await check(t, {
    files: FILES,
    'web.group/more': 'agent: files\ndirectory:\n- /srv/a/b/\n- HERE\n',
  });
  t.regex(err, /files.koi-service.yaml:1:8: .*needs the cluster's certificates/);
  t.regex(err, /more.koi-service.yaml:1:8: .*the service files also uses port 42013/);
  t.regex(err, /yaml:3:3: .*overlaps with a directory of the service files/);
  t.regex(err, /yaml:4:3: .*overlaps with koi's own/);
});

test.serial('R3: an application that does not stop before its files gets a warning', async (t) => {
  const web = 'agent: command\ncommand: /bin/true\n';
  const err = await check(t, {
    '55-files': FILES,
    '55-same': web,
    loose: web,
    '56-good': web,
    'x.group/50-far': web,
  });
  t.deepEqual(err.match(/\w+(?= does not stop before files)/g)?.toSorted(), ['loose', 'same']);
});
