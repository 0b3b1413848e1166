// `koi-admin is-master`: tells a cron job or a timer of any user whether this host is master, by its exit code.
import { accessSync, existsSync } from 'node:fs';
import { connect } from 'node:net';
import { dirname } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode, messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { type HostRole, parseRoles, roleSocketOf } from '@koi/lib/protocol/host-role';
import { printAnswer } from '@koi/lib/terminal/answer';
import { EXIT, Failure } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE, configFile, readConfig } from '@koi/lib/terminal/config-choice';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';

const USUAL_STATE_DIRECTORY = '/run/koi';

/** How long to keep asking koi-runner by default. It may just be restarting, as in an upgrade. */
const ANSWER_MAX: Duration = 5_000;
const RETRY_EVERY: Duration = 100;

/**
 * Returns exit code 0 if this host is master of the group, and 1 if not. Fails with 255 if that is unknown. Prints the
 * answer only on a terminal, or if another output format is chosen.
 */
export const run: Run<{ group?: string }> = async (session, _, { group = '' }) => {
  const { terminal, options } = session;
  const socket = await findSocket(session);
  const master = socket !== undefined && (await isMaster(socket, group, options.timeout));
  const role = `${master ? '' : 'not '}master${group && ` of group ${group}`}`;
  const reason = socket === undefined ? 'this host only votes' : `this host is ${role}`;
  // Cron mails whatever a job prints.
  if (terminal.outIsTerminal || options.output !== 'text')
    printAnswer(session, { master, reason }, [`${master ? 'yes' : 'no'}: ${reason}`]);
  return master ? EXIT.DONE : EXIT.REFUSED;
};

function cannotTell(why: string, hint: string): Failure {
  return new Failure(EXIT.CANNOT_TELL, `cannot tell whether this host is master: ${why}`, hint);
}

/**
 * Returns the path of the socket on which koi-runner reports this host's roles. Undefined on a witness: koi-elector
 * runs there, and no koi-runner has been started since the boot.
 */
async function findSocket(session: CommandRun): Promise<string | undefined> {
  // The configuration may have credentials that this user cannot read.
  const usual = roleSocketOf(USUAL_STATE_DIRECTORY);
  if (configFile(session) === CONFIG_FILE && existsSync(usual)) return usual;
  const { elector, runner } = await readConfig(session).catch((error) => {
    if (!(error instanceof Failure)) throw error;
    throw cannotTell(
      error.message,
      'start koi-runner, or name its configuration file with --config',
    );
  });
  // Other users cannot look into the directory of the elector's socket. systemd removes it when the elector stops.
  const isWitness = existsSync(dirname(elector.socket)) && isMissing(runner.stateDirectory);
  return isWitness ? undefined : roleSocketOf(runner.stateDirectory);
}

/** Whether the path certainly does not exist. False if this user may not access it. */
function isMissing(path: string): boolean {
  try {
    accessSync(path);
    return false;
  } catch (error) {
    return hasCode(error, 'ENOENT');
  }
}

async function isMaster(socket: string, group: string, limit = ANSWER_MAX): Promise<boolean> {
  const roles = (await askRunner(socket, limit)).filter(({ hasServices }) => hasServices);
  const role = roles.find((one) => one.group === group);
  if (role !== undefined) return role.isMaster;
  // A silent "no" would keep the job from running on any host.
  if (roles.length === 0)
    throw cannotTell(
      'koi runs no services on this host',
      'if koi no longer manages them, remove `koi-admin is-master` from the job',
    );
  const choices = roles.map((one) => (one.group === '' ? 'no --group' : `--group ${one.group}`));
  throw cannotTell(
    group === '' ? 'all its services are in groups' : `it has no services in group ${group}`,
    `use ${choices.join(' or ')}`,
  );
}

/** Reads this host's role in each group from koi-runner's socket. Retries for the time `limit`, then throws. */
async function askRunner(path: string, limit: Duration): Promise<readonly HostRole[]> {
  const signal = AbortSignal.timeout(limit);
  let why = `no response on ${path}`;
  while (!signal.aborted) {
    try {
      // A socket leaves its listener on the signal, so each attempt gets its own.
      return parseRoles(await text(connect({ path, signal: AbortSignal.any([signal]) })));
    } catch (error) {
      if (!signal.aborted) why = messageOf(error);
    }
    await sleep(RETRY_EVERY);
  }
  throw cannotTell(
    `koi-runner is not responding (${why})`,
    'run `systemctl status koi-runner` to see whether it is running',
  );
}
