// Tests with real processes and files which unsafe permissions the daemons refuse, and which permissions their
// own files get. Each refusal has exit code 78, and names the command that repairs it.

import { type ChildProcess, spawn } from 'node:child_process';
import {
  chmodSync,
  chownSync,
  existsSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  writeFileSync,
} from 'node:fs';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { keepOutput } from '@koi/lib/base/kept-logs.fixture';
import { missingRoot, skipIfMissing } from '@koi/lib/base/needs.fixture';
import { until } from '@koi/lib/base/until.fixture';
import test, { type ExecutionContext } from 'ava';
import { builtPrograms } from './built-programs.ts';
import { freePorts } from './free-port.ts';

/** The limit of every wait, in milliseconds. */
const PATIENCE = 60_000;

const STRANGER = 54_321;

const DAEMONS = ['elector', 'runner'] as const;
type DaemonName = (typeof DAEMONS)[number];

const asRoot = skipIfMissing(test.serial, missingRoot());

/** Creates a host's directory with a correct and safe configuration. */
async function place(t: ExecutionContext): Promise<{ folder: string; file: string }> {
  const folder = await mkdtemp(join(tmpdir(), 'koi-private-'));
  t.teardown(() => rm(folder, { recursive: true, force: true }));
  const etc = join(folder, 'etc');
  mkdirSync(join(etc, 'services', 'web'), { recursive: true });
  writeFileSync(join(etc, 'fence'), '#!/bin/sh\n');
  chmodSync(join(etc, 'fence'), 0o755);
  for (const name of ['etc', 'etc/services', 'etc/services/web']) {
    chmodSync(join(folder, name), 0o755);
  }
  const [port] = await freePorts(1);
  const content = {
    cluster: 'shop',
    name: 'a',
    electors: [{ name: 'a', address: `127.0.0.1:${port}` }],
    elector: { stateDirectory: join(folder, 'elector'), socket: join(folder, 'e', 'sock') },
    runner: {
      servicesDirectory: 'services',
      stateDirectory: join(folder, 'run'),
      socket: join(folder, 'run', 'sock'),
      fence: 'fence',
    },
    timing: { preset: 'fast', initialPromotion: '100ms', status: '200ms' },
  };
  const file = join(etc, 'koi.yaml');
  writeFileSync(file, JSON.stringify(content));
  chmodSync(file, 0o644);
  return { folder, file };
}

interface Started {
  readonly child: ChildProcess;
  readonly err: () => string;
  readonly ended: Promise<number | string | null>;
  readonly says: (pattern: RegExp) => Promise<void>;
}

/** Starts a daemon with a umask. It ends with the test, and so do its children. */
function start(
  t: ExecutionContext,
  daemon: DaemonName,
  file: string,
  { mask = '022', env = {} }: { readonly mask?: string; readonly env?: NodeJS.ProcessEnv } = {},
): Started {
  const line = `umask ${mask}; exec "$0" "$@"`;
  const child = spawn(
    '/bin/sh',
    ['-c', line, process.execPath, builtPrograms[daemon], '--config', file],
    {
      stdio: ['ignore', 'ignore', 'pipe'],
      env: { ...process.env, ...env },
    },
  );
  keepOutput(daemon, child);
  let err = '';
  child.stderr?.on('data', (data) => {
    err += data;
  });
  const ended = new Promise<number | string | null>((resolve) => {
    child.once('exit', (code, signal) => resolve(code ?? signal));
  });
  const timer = setTimeout(() => child.kill('SIGKILL'), PATIENCE);
  t.teardown(async () => {
    child.kill('SIGTERM');
    await ended;
    clearTimeout(timer);
  });
  const says = (pattern: RegExp) =>
    new Promise<void>((resolve, reject) => {
      const look = () => {
        if (pattern.test(err)) resolve();
      };
      child.stderr?.on('data', look);
      child.once('exit', () => reject(new Error(`it has ended: ${err}`)));
      look();
    });
  return { child, err: () => err, ended, says };
}

async function refused(
  t: ExecutionContext,
  daemon: DaemonName,
  file: string,
  what: RegExp,
): Promise<void> {
  const { ended, err } = start(t, daemon, file);
  t.is(await ended, 78, err());
  t.regex(err(), what);
}

for (const daemon of DAEMONS) {
  test.serial(`koi-${daemon} refuses a file that others could change`, async (t) => {
    const { folder, file } = await place(t);
    chmodSync(file, 0o664);
    await refused(
      t,
      daemon,
      file,
      /koi\.yaml is writable by its group .*: chmod g-w \/\S+koi\.yaml\n/,
    );
    chmodSync(file, 0o646);
    await refused(t, daemon, file, /koi\.yaml is writable by everybody .*: chmod o-w \//);
    chmodSync(file, 0o644);
    chmodSync(join(folder, 'etc'), 0o777);
    await refused(t, daemon, file, /etc is writable by everybody .*: chmod go-w \/\S+etc\n/);
  });

  asRoot(`koi-${daemon} refuses a file that belongs to another user`, async (t) => {
    const { file } = await place(t);
    chownSync(file, STRANGER, 0);
    await refused(t, daemon, file, /koi\.yaml belongs to user 54321, .*: chown root \//);
  });

  test.serial(`koi-${daemon} refuses a state that others could have changed`, async (t) => {
    const { folder, file } = await place(t);
    const state = join(folder, daemon === 'elector' ? 'elector' : 'run');
    mkdirSync(join(state, 'x'), { recursive: true });
    chmodSync(state, 0o777);
    const fix = new RegExp(`cannot use ${daemon}\\.stateDirectory: .*chmod 0700 ${state}"`);
    await refused(t, daemon, file, fix);
  });

  test.serial(`koi-${daemon} refuses a key that others may read`, async (t) => {
    const { folder, file } = await place(t);
    const names = ['ca', 'certificate', 'key'];
    for (const name of names) {
      writeFileSync(join(folder, name), '');
      chmodSync(join(folder, name), name === 'key' ? 0o640 : 0o644);
    }
    const tls = Object.fromEntries(names.map((name) => [name, join(folder, name)]));
    writeFileSync(file, JSON.stringify({ ...JSON.parse(readFileSync(file, 'utf8')), tls }));
    const text =
      /tls\.key: is refused, .* users other than its owner \(mode 0640\): chmod 0600 \/\S+key\n/;
    await refused(t, daemon, file, text);
  });
}

test.serial('koi-runner does not run a self-fence hook that others could change', async (t) => {
  const { folder, file } = await place(t);
  chmodSync(join(folder, 'etc', 'fence'), 0o775);
  await refused(t, 'runner', file, /runner\.fence: is refused, .*: chmod g-w \/\S+fence\n/);
  chmodSync(join(folder, 'etc', 'fence'), 0o755);
  // A host that only runs an elector need not have the files that its configuration names for a runner.
  chmodSync(join(folder, 'etc', 'services'), 0o777);
  const { child, ended, says } = start(t, 'elector', file);
  await says(/listening on/);
  child.kill('SIGTERM');
  t.is(await ended, 0);
});

test.serial(
  'a file that has become unsafe is not read again, and the previous settings remain',
  async (t) => {
    const { file } = await place(t);
    const { child, says } = start(t, 'elector', file);
    await says(/listening on/);
    chmodSync(file, 0o666);
    child.kill('SIGHUP');
    await says(
      /the previous one stays in effect:\\n.*koi\.yaml is writable by everybody .*: chmod go-w/,
    );
    t.is(child.exitCode, null);
  },
);

test.serial(
  'with any umask the files of daemons are 0600 or 0700, and scripts get the umask',
  async (t) => {
    const { folder, file } = await place(t);
    const script = join(folder, 'etc/services/web/start');
    // The script waits, so that the files of a running script are checked too.
    const text = `#!/bin/sh\numask >'${folder}/mask.new'; mv '${folder}/mask.new' '${folder}/mask'
while [ -e '${folder}/wait' ]; do sleep 0.05; done\n`;
    writeFileSync(script, text);
    chmodSync(script, 0o755);
    // koi-runner keeps a copy of the scripts of a service that has its own stop.
    writeFileSync(join(folder, 'etc/services/web/stop'), '#!/bin/sh\n');
    chmodSync(join(folder, 'etc/services/web/stop'), 0o755);
    writeFileSync(join(folder, 'wait'), '');
    const elector = start(t, 'elector', file, { mask: '000' });
    await elector.says(/listening on/);
    const runner = start(t, 'runner', file, { mask: '000' });
    await runner.says(/web: start: it should run/);
    await until(() => ['mask', 'run/copies/web'].every((name) => existsSync(join(folder, name))));
    const seen = [join(folder, 'elector'), join(folder, 'run'), join(folder, 'e')].flatMap(
      modesBelow,
    );
    t.true(seen.length > 30, `${seen.length} entries`);
    t.deepEqual(
      seen.filter(
        (line) => !/^(?:d0700|-0600) |^-0700 .*\/copies\/web\/(?:start|stop)$/.test(line),
      ),
      [],
    );
    for (const name of [
      'elector-record',
      'record.json',
      '/sock',
      '/output/',
      '/pid',
      '/deadman/',
      '/stop.koi-starter',
    ]) {
      t.true(
        seen.some((line) => new RegExp(name).test(line)),
        `${name} in ${seen.join('\n')}`,
      );
    }
    t.is(Number.parseInt(readFileSync(join(folder, 'mask'), 'utf8'), 8), 0);
    await rm(join(folder, 'wait'));
    await runner.says(/web is started/);
  },
);

test.serial('a daemon reads settings from the credentials of its unit', async (t) => {
  const { folder, file } = await place(t);
  const credentials = join(folder, 'credentials');
  mkdirSync(credentials, { mode: 0o700 });
  writeFileSync(join(credentials, 'cluster'), 'books\n', { mode: 0o440 });
  const content = { ...JSON.parse(readFileSync(file, 'utf8')), cluster: 'credential:cluster' };
  writeFileSync(file, JSON.stringify(content));
  await refused(t, 'elector', file, /cluster: needs the credential "cluster", .*LoadCredential=/);
  const env = { CREDENTIALS_DIRECTORY: credentials };
  const { says, err } = start(t, 'elector', file, { env });
  await says(/listening on/);
  t.regex(err(), /one of the 1 electors of books/);
});

/** Lists permissions as `d0700 path` for directories and `-0600 path` for others. */
function modesBelow(path: string): readonly string[] {
  // The daemons run meanwhile, and rename their temporary files.
  const found = lstatSync(path, { throwIfNoEntry: false });
  if (found === undefined) return [];
  const mode = (found.mode & 0o7777).toString(8).padStart(4, '0');
  const line = `${found.isDirectory() ? 'd' : '-'}${mode} ${path}`;
  if (!found.isDirectory()) return [line];
  return [line, ...readdirSync(path).flatMap((name) => modesBelow(join(path, name)))];
}
