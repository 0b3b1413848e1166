// Refuses a host on which no server of koi can work, before anything is changed there.

import { resolve } from 'node:path';
import { adviceForOwnData } from '../../core/rules/first-host.ts';
import { isHalfPlaced, realPathOf, requireMounted } from '../../io/data-directory.ts';
import type { Task } from '../../io/database.ts';
import { decideJoining, type JoiningMove } from '../core/joining-rules.ts';
import { passwordFault } from '../core/password-rules.ts';
import { filterIn, outsideOption } from '../core/server-options.ts';
import { userDatabases, wasReplica } from '../server/data-facts.ts';
import type { MysqlInstance } from '../server/instance.ts';
import { optionsOf, unreadableFiles } from '../server/places.ts';
import type { MysqlServer } from './flavor.ts';

/** Returns why replication cannot use the configured password (it is empty or too long), or undefined if it can. */
export function passwordFaultOf({ settings, dialect }: MysqlInstance): string | undefined {
  const { password, passwordFile: file } = settings;
  return passwordFault({
    password,
    bytes: Buffer.byteLength(password),
    file,
    server: dialect.name,
  });
}

/**
 * Throws if the user mysql cannot read a configuration file: a server that root has started may have settings that it
 * would lose under koi. Only warns if the server is koi's already, since it has to start again if it can.
 */
async function checkConfiguration(instance: MysqlInstance, task: Task): Promise<void> {
  const unreadable = await unreadableFiles(instance.settings);
  if (unreadable.length === 0) return;
  const objection = `koi runs the server as the user mysql, which cannot read ${unreadable.join(', ')}`;
  const remedy = 'give that user read access, for example with chgrp mysql and chmod g+rX';
  if (instance.role === undefined) throw new Error(`${objection}: ${remedy}`);
  task.say(`warning: ${objection}, so the settings there do not apply: ${remedy}`);
}

/**
 * Throws, with a remedy, if koi cannot run a server on this host because of its programs, its password, its
 * configuration or an unmounted data directory.
 */
export async function checkHost(server: MysqlServer, task: Task): Promise<void> {
  const { instance } = server;
  await server.checkPrograms();
  const fault = passwordFaultOf(instance);
  if (fault !== undefined) throw new Error(fault);
  await instance.findPlaces();
  await checkConfiguration(instance, task);
  const { data, settings, dialect } = instance;
  if (data === '') {
    const command = `${dialect.program} --verbose --help`;
    throw new Error(`${dialect.name} rejects its configuration: run "${command}" to see why`);
  }
  const options = await optionsOf(settings, dialect);
  const filter = filterIn(options);
  if (filter !== undefined) {
    const remedy = `remove ${filter.written}=${filter.value} from the configuration`;
    throw new Error(`the standbys would not receive all changes: ${remedy}`);
  }
  const isData = (path: string) => realPathOf(resolve(data, path)) === realPathOf(data);
  const outside = outsideOption(options, isData);
  if (outside !== undefined) {
    const remedy = `move them into that directory, and remove ${outside.written} from the configuration`;
    throw new Error(`koi cannot copy files outside of ${data}: ${remedy}`);
  }
  await requireMounted(data);
}

/**
 * Returns whether the host keeps its data or gets a copy of the primary. Throws if koi refuses the data, as when a copy
 * would destroy users' databases.
 */
export function planJoining(instance: MysqlInstance): JoiningMove {
  const { role, data, invocation } = instance;
  const isFirst = invocation.value === '' && invocation.host === invocation.firstHost;
  // A host with the cluster's data has to start even if the files of its past cannot be read.
  const { move } = decideJoining({
    data,
    isFirst,
    role: role?.role,
    wasReplica: (isFirst || role === undefined) && wasReplica(instance),
    isHalfPlaced: isHalfPlaced(data),
    databases: role === undefined ? userDatabases(instance) : [],
  });
  if (move.kind !== 'refuse') return move;
  const advice = adviceForOwnData(invocation);
  throw new Error(advice === undefined ? move.text : `${move.text}\n${advice}`);
}
