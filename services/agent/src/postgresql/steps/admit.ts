// Keeps koi's lines in pg_hba.conf. Configuration management may write the file again without them.

import { lstatSync, realpathSync } from 'node:fs';
import { dirname } from 'node:path';
import * as v from 'valibot';
import type { Member } from '../../core/facts/invocation.ts';
import type { Task } from '../../io/database.ts';
import { readMark } from '../../io/mark-file.ts';
import { mayAccess, replaceDurably, textOf, writeSynced } from '../../io/owned-files.ts';
import { hasOpenRule, networksIn, ownRules, withOwnRules } from '../core/access-rules.ts';
import type { Instance } from '../server/instance.ts';
import { signalServer } from '../server/postmaster.ts';
import type { Question } from '../server/session.ts';

const CONNECTED: Question<readonly Member[]> = {
  answer: v.array(v.object({ name: v.string(), address: v.string() })),
  text: `select coalesce(json_agg(json_build_object('name', application_name, 'address', host(client_addr))), '[]')
    from pg_stat_replication where usename = 'koi' and client_addr is not null`,
};

interface Rewrite {
  readonly before: string;
  readonly after: string;
  readonly rules: readonly string[];
}

/**
 * Returns the present text of pg_hba.conf and the text with koi's lines updated, without writing it. Undefined if the
 * file is as it should be, or does not exist yet. `connected`: further addresses of standbys to admit.
 */
export function dueRewrite(
  instance: Instance,
  connected: readonly Member[] = [],
): Rewrite | undefined {
  const { places, settings, invocation } = instance;
  const before = textOf(places.rules, 'latin1');
  if (before === undefined) return undefined;
  const rules = ownRules(before, {
    members: invocation.members,
    aliases: [...invocation.electors, ...connected],
    networks: settings.peerNetworks,
    requiresTls: settings.tls !== 'prefer',
    isChangedByHand: readMark(places.data, false).role === 'by-hand',
  });
  const after = withOwnRules(before, rules);
  return after === before ? undefined : { before, after, rules };
}

/** Returns the addresses from which the standbys are connected now; undefined if no primary reports them. */
async function connectedStandbys(
  instance: Instance,
  isPrimary: boolean,
): Promise<readonly Member[] | undefined> {
  const { invocation } = instance;
  if (invocation.isSealing) return undefined;
  if (isPrimary) return await instance.local.ask(CONNECTED);
  if (invocation.master === undefined) return undefined;
  const asking = instance.withPeer(invocation.master.name, 2_000, (session) =>
    session.ask(CONNECTED),
  );
  // The old rule stays until the master answers, and the check of the logins reports why it does not.
  return await asking.catch(() => undefined);
}

/**
 * Writes the new pg_hba.conf, as root if necessary. Returns false if somebody has changed the file since koi has read
 * it: then the next status call tries again.
 */
async function rewrite(
  file: string,
  { before, after, rules }: Rewrite,
  task: Task,
): Promise<boolean> {
  const target = realpathSync(file);
  const canWrite = mayAccess(target, 'write');
  if (canWrite && mayAccess(dirname(target), 'write'))
    return await replaceDurably(target, after, before);
  if (canWrite) {
    if (textOf(target, 'latin1') !== before) return false;
    await writeSynced(target, after);
    return true;
  }
  const isLink = lstatSync(file).isSymbolicLink();
  if (mayAccess(dirname(file), 'write')) {
    if (!(await replaceDurably(file, after, before))) return false;
  } else if (!(await task.asRoot('admit', file, ...rules))) {
    throw new Error(
      `koi cannot write its rules to ${file}: give postgres write permission on that file`,
    );
  }
  if (isLink) {
    task.say(
      `replaced the symbolic link ${file} with a regular file, because postgres cannot write ${target}. ` +
        'Changes to the target no longer apply. To keep a link, make its target writable by postgres',
    );
  }
  return true;
}

/**
 * Updates koi's lines in pg_hba.conf so that the other hosts can connect, and reloads the server if they have changed.
 * `isPrimary`: the server here answers as a primary.
 */
export async function admitPeers(instance: Instance, task: Task, isPrimary = false): Promise<void> {
  const file = instance.places.rules;
  const connected = hasOpenRule(textOf(file, 'latin1') ?? '')
    ? await connectedStandbys(instance, isPrimary)
    : [];
  const due = connected && dueRewrite(instance, connected);
  task.signal.throwIfAborted();
  if (due === undefined || !(await rewrite(file, due, task))) return;
  task.say(`${file} now admits the role koi from: ${networksIn(due.rules).join(' ')}`);
  signalServer(instance.data, 'SIGHUP');
}
