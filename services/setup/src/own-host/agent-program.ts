// Asks the agent's program, which has all knowledge of the databases. It works as the database's user, who therefore
// controls its answers, so root trusts no path in them (A1).
import { spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import { basename, dirname, join } from 'node:path';
import { text } from 'node:stream/consumers';
import type { CopiedService } from '@koi/lib/services/configuration-copy';
import { refused } from '@koi/lib/terminal/command-failure';
import { parseMessage, Refusal } from '@koi/lib/terminal/json-message';
import * as v from 'valibot';

/** Where koi-agent's bundle is, relative to this program's directory: in a package, and in a checkout. */
const AGENT_PLACES = ['koi-agent.js', '../../agent/dist/koi-agent.js'];

/**
 * The environment of koi-agent. It is not the administrator's, since the database's programs obey variables such as
 * PGHOST.
 */
export const AGENT_ENVIRONMENT = {
  PATH: '/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin',
};

interface User {
  readonly name: string;
  readonly uid: number;
  readonly gid: number;
}

function userNamed(name: string): User | undefined {
  const { status, stdout } = spawnSync('getent', ['passwd', name], { encoding: 'utf8' });
  const [, , uid, gid] = stdout.split(':');
  return status === 0 ? { name, uid: Number(uid), gid: Number(gid) } : undefined;
}

/**
 * Returns the system user as which a service's server runs, chosen as in agents/NAME/definitions. Throws if this host
 * lacks that user, or it is root.
 */
export function ownerOf({ agent, settings }: CopiedService): User {
  const hasPoolerUser = () => !existsSync('/etc/debian_version') && userNamed('pgbouncer');
  const name = {
    postgresql: () => 'postgres',
    mariadb: () => 'mysql',
    mysql: () => 'mysql',
    redis: () => basename(`${settings['program']}`).replace(/-server$/, ''),
    pgbouncer: () => (hasPoolerUser() ? 'pgbouncer' : 'postgres'),
  }[agent]();
  const user = userNamed(name);
  if (user !== undefined && user.uid !== 0) return user;
  throw refused(
    `the user ${name}, which the server runs as, does not exist on this host: install the package for ${agent}`,
  );
}

/** Returns the path of koi-agent.js. Throws if it is missing. */
export function agentBundle(): string {
  const places = AGENT_PLACES.map((place) => join(dirname(process.argv[1] ?? ''), place));
  const bundle = places.find((place) => existsSync(place));
  if (bundle === undefined) throw refused(`${places[0]} is missing`, 'reinstall koi');
  return bundle;
}

/**
 * Runs koi-agent once as the database's user, for a `task` of its main.ts, and sends it the request as JSON. Returns
 * its answer, validated by the schema `answer`, or throws its refusal. The request's time limit ends the program too.
 */
export async function askProgram<Schema extends v.GenericSchema>(
  task: string,
  request: { readonly service: CopiedService },
  answer: Schema,
): Promise<v.InferOutput<Schema>> {
  const { service } = request;
  const agent = spawn(process.execPath, [agentBundle(), task, '/', ownerOf(service).name], {
    env: AGENT_ENVIRONMENT,
  });
  // If it ends before it has read the request, its error output says why.
  agent.stdin.on('error', () => {}).end(JSON.stringify(request));
  const [out, errors] = await Promise.all([
    text(agent.stdout),
    text(agent.stderr),
    once(agent, 'exit'),
  ]);
  if (out === '')
    throw refused(`${service.name}: ${errors.trim() || 'koi-agent exited without answering'}`);
  const Reply = v.union([Refusal, v.object({ answer: answer as v.GenericSchema })]);
  const reply = parseMessage(Reply, out, `the answer of koi-agent for ${service.name}`);
  if ('answer' in reply) return reply.answer;
  throw refused(`${service.name}: ${reply.error}`, ...reply.hints);
}
