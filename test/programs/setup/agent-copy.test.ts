// Tests the steps by which local agents get to a host, with the lines that ssh's executor runs.
import { spawnSync } from 'node:child_process';
import { mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { thisHost } from '../../../services/setup/src/hosts/shell-host.ts';
import { lineOf } from '../../../services/setup/src/hosts/shell-lines.ts';
import { builtPrograms } from '../../daemons/cluster/built-programs.ts';
import { HostDirectory } from './host-directory.ts';

const OLD = '#!/bin/sh\necho old\n';
const NEW = '#!/bin/sh\necho new\n';

/** Stages agents from the host's directory `source/agents`. */
function stage(host: HostDirectory, ...names: readonly string[]) {
  host.write('bin', {
    sudo: '#!/bin/sh\nshift\nexec "$@"\n',
    'koi-setup': `#!/bin/sh\nexec '${process.execPath}' '${builtPrograms.setup}' "$@"\n`,
  });
  const line = lineOf({
    kind: 'stage-agents',
    host: thisHost('a'),
    from: thisHost('a'),
    folders: names.map((name) => join(host.folder, 'source/agents', name)),
    stage: join(host.folder, 'agents.new'),
  });
  const env = { PATH: `${host.folder}/bin:${process.env['PATH']}`, KOI_CONFIG: host.config };
  return spawnSync('bash', ['--norc', '-o', 'pipefail', '-c', line], { env, encoding: 'utf8' });
}

test('list-agents names the local agents of the copied services, even a broken one', (t) => {
  const host = new HostDirectory(t);
  for (const name of ['broken', 'redis', 'skipped', 'unused'])
    host.write(`source/agents/${name}`, { 'agent.yaml': '[' });
  host.write('source/services', {
    'shop.group/10-one/koi-service.yaml': 'agent: local/broken\n',
    '20-two/koi-service.yaml': 'agent: redis\n',
    '30-three/koi-service.yaml': 'agent: local/skipped\n',
    '40-four/koi-service.yaml': 'agent: local/../services\n',
    '50-five': NEW,
  });
  t.like(host.setup(['list-agents', join(host.folder, 'source/services'), 'three']), {
    exit: 0,
    out: `${host.folder}/source/agents/broken\n`,
  });
});

test('a copied agent gets exactly the files of its source, and other agents stay', (t) => {
  const host = new HostDirectory(t);
  const live = { 'web/demote': OLD, 'web/helper': OLD, 'own/stop': OLD };
  const source = { 'web/demote': NEW, 'web/lib/say': 'x', 'mail/stop': NEW };
  host.write('agents', live);
  host.write('source/agents', { ...source, 'web/__pycache__/a.pyc': 'x', 'unused/stop': NEW });
  t.like(stage(host, 'mail', 'web'), { status: 0, stderr: '' });
  t.deepEqual(host.read('agents'), live, 'staging changes no agent');
  t.regex(host.setup(['take-agents']).out, /^adds .*\/mail\nchanges .*\/web, and keeps the old/);
  t.deepEqual(host.read('agents'), { ...source, 'own/stop': OLD });
  t.deepEqual(host.read('agents.old'), { 'web/demote': OLD, 'web/helper': OLD });
  stage(host, 'mail', 'web');
  t.like(host.setup(['take-agents']), { exit: 0, out: '' });
});

test('an agent that is a link to nothing is refused, and so is a missing stage', (t) => {
  const host = new HostDirectory(t);
  t.regex(host.setup(['take-agents']).err, /agents\.new does not exist: nothing was copied/);
  mkdirSync(join(host.folder, 'source/agents'), { recursive: true });
  symlinkSync(join(host.folder, 'nothing'), join(host.folder, 'source/agents/web'));
  const { status, stderr } = stage(host, 'web');
  t.is(status, 1);
  t.regex(stderr, /the agent web is a link whose target does not exist on this host/);
});

test("a local agent's password file is copied, and a report has none of its texts", (t) => {
  const host = new HostDirectory(t);
  host.write('.', {
    key: 'first-hush\n',
    'agents/web/agent.yaml':
      'summary: s\nexample: e\nsettings:\n  key: { summary: s, type: path }\n  user: { summary: s, type: text }\n',
    'agents/web/traits.yaml': 'names: { key: password }\n',
    'agents/web/demote': '#!/bin/sh\nlogin second-hush\n',
    'agents/web/stop': NEW,
    'services/20-web/koi-service.yaml': 'agent: local/web\nkey: HERE/key\nuser: third-hush\n',
    'bin/journalctl': '#!/bin/sh\necho first-hush\n',
    'bin/koi-admin': '#!/bin/sh\n',
    'bin/systemctl': '#!/bin/sh\n',
  });
  t.is(host.setup(['list-passwords']).out, `${host.folder}/key\n`);
  const { out } = host.setup(['collect']);
  t.notRegex(out, /hush/);
  t.regex(out, /agent: local\/web$/m);
  t.regex(out, /\/agents\/web:$/m);
});
