// What has to hold on a host before koi starts a server there.
import { userInfo } from 'node:os';
import type { Task } from '../io/database.ts';
import { mayAccess } from '../io/owned-files.ts';
import { within } from '../io/waiting.ts';
import { configurationIn, wantsAof } from './configuration.ts';
import { typedPasswordOf } from './core/decided-settings.ts';
import { type DiskData, pointText, startPointOf } from './core/disk-data.ts';
import { diskDataOf } from './data-files.ts';
import type { RedisInstance } from './instance.ts';
import { unansweredBy } from './session.ts';

const CONNECT_MAX = 1_000;

/**
 * Checks the host before a start of Redis. Throws if the password is empty, or the configuration or data directory is
 * unreadable. Logs warnings about settings that will not work as written.
 */
export function inspectHost({ settings }: RedisInstance, task: Task): void {
  const { password, passwordFile, configuration: file, port } = settings;
  if (typedPasswordOf(settings) === '')
    throw new Error(`${passwordFile} has no password in its first line`);
  if (!mayAccess(file, 'read')) throw new Error(`${userInfo().username} cannot read ${file}`);
  const configuration = configurationIn(file);
  // If koi cannot see the files, it might start an empty server, which would overwrite them.
  if (!mayAccess(configuration.directory, 'read')) {
    throw new Error(
      `${userInfo().username} cannot read the directory ${configuration.directory}: ` +
        `check its owner and mode, and dir in ${file}, which must be in UTF-8`,
    );
  }
  if (password.includes('\ufffd')) {
    task.say(`clients cannot log in with the password in ${passwordFile}: save that file as UTF-8`);
  }
  if ((configuration.get('requirepass') ?? password) !== password) {
    task.say(`requirepass in ${file} has no effect: clients need the password in ${passwordFile}`);
  }
  if (configuration.get('port') === '0') {
    task.say(`port 0 in ${file} has no effect: replicas need port ${port}, without TLS`);
  }
}

/** Whether another program listens on the server's port. The test sends no password. */
async function isPortTaken(instance: RedisInstance): Promise<boolean> {
  using connection = instance.newConnection(instance.endpoint);
  return await within(CONNECT_MAX, connection.connect()).then(
    () => true,
    (error: unknown) => unansweredBy(error).silence !== 'closed',
  );
}

/**
 * Returns the data files that the server would find at its start, and records how recent they are in the run file
 * `start-point`. Throws if another server uses the port or the directory.
 */
export async function inspectDisk(instance: RedisInstance, task: Task): Promise<DiskData> {
  const { port, configuration: file, isConfigurationNamed } = instance.settings;
  if (await isPortTaken(instance)) {
    throw new Error(`port ${port} is already in use by another server, which koi did not start`);
  }
  const configuration = configurationIn(file);
  // Only root sees where another user's process works. It names the process in the log.
  if (
    !(await task.asRoot(
      'has-no-rival',
      configuration.directory,
      configuration.get('port') ?? '6379',
    ))
  ) {
    throw new Error('two servers must not share the same files');
  }
  const usual = isConfigurationNamed ? undefined : `/var/lib/${userInfo().username}`;
  const disk = diskDataOf(configuration, usual);
  instance.run.write('start-point', pointText(startPointOf(disk, wantsAof(configuration))));
  return disk;
}
