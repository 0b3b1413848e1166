// Compares a standby with the primary in what clients depend on (T5), in the background.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import type { Check } from '../core/facts/snapshot.ts';
import {
  COMPARED,
  type Needs,
  type ServerTraits,
  serverDifferences,
} from '../core/mysql/server-differences.ts';
import { type Comparison, differenceChecks, SERVES_CLIENTS } from '../core/rules/differences.ts';
import { now } from '../io/waiting.ts';
import type { Dialect } from './server/dialect.ts';
import { lookAt, variablesOf } from './server/server-look.ts';
import type { SqlInstance } from './server/sql-instance.ts';
import { Count, isAnswer, type SqlSession, Text } from './server/sql-session.ts';

const compareEvery: Duration = 15_000;

/** koi is ready soon after the remedy. */
const retryEvery: Duration = 2_000;

/** The zone's name may be SYSTEM on both hosts, and that of the system depends on the season of the server's start. */
const ZONE = `select timestampdiff(minute, utc_timestamp(), convert_tz(utc_timestamp(), '+00:00', @@global.time_zone))
  minutes`;

const PLUGINS = `select plugin_name \`name\`, plugin_type \`type\` from information_schema.plugins
  where plugin_status = 'ACTIVE'`;

async function traitsOf(session: SqlSession, dialect: Dialect): Promise<ServerTraits> {
  const values = await variablesOf(session, [...COMPARED, 'version', 'bind_address']);
  const { minutes } = await session.row(ZONE, v.object({ minutes: Text }));
  const used = await session.row(
    "show global status like 'Max_used_connections'",
    v.object({ Value: Count }),
  );
  return {
    values: values.set('time_zone', `UTC${minutes.startsWith('-') ? '' : '+'}${minutes} min`),
    hasTls: (await lookAt(session, dialect)).hasTls,
    version: values.get('version') ?? '',
    connectionsUsed: Number(used.Value),
    listensEverywhere: /(^|,)(\*|0\.0\.0\.0|::|)(,|$)/.test(values.get('bind_address') ?? ''),
    plugins: await session.rows(PLUGINS, v.object({ name: Text, type: Text })),
  };
}

async function needsOf(session: SqlSession): Promise<Needs> {
  const accounts = 'select host `host`, plugin `plugin` from mysql.user';
  const functions = await session.rows(
    'select dl, @@plugin_dir place from mysql.func',
    v.object({ dl: Text, place: Text }),
  );
  const lacked = functions.filter(({ dl, place }) => !existsSync(join(place, dl)));
  return {
    accounts: await session.rows(accounts, v.object({ host: Text, plugin: Text })),
    lackedLibraries: [...new Set(lacked.map(({ dl }) => dl))],
  };
}

export class PrimaryComparison {
  readonly #instance: SqlInstance;
  #last: Comparison | undefined;
  #tried = { at: Number.NEGATIVE_INFINITY, primary: '' };
  #isComparing = false;

  constructor(instance: SqlInstance) {
    this.#instance = instance;
  }

  /** None before the primary has answered. They stay while it is dead, so that koi prefers a host without a fault. */
  get checks(): readonly Check[] {
    const { settings, isReplica } = this.#instance;
    return this.#last
      ? differenceChecks(this.#last, { differs: settings.differs, isReadReplica: isReplica }, now())
      : [];
  }

  /** The server is no standby now. */
  forget(): void {
    this.#last = undefined;
    this.#tried = { at: Number.NEGATIVE_INFINITY, primary: '' };
  }

  refresh(): void {
    const { master, isSealing } = this.#instance.assignment;
    if (master === undefined || isSealing) return;
    if (this.#tried.primary !== master.name) this.forget();
    const hasFault = this.checks.some(
      ({ name, result }) => name === SERVES_CLIENTS && result === 'failed',
    );
    const pause = hasFault || this.#last === undefined ? retryEvery : compareEvery;
    if (this.#isComparing || now() - this.#tried.at < pause) return;
    this.#tried = { at: now(), primary: master.name };
    void this.#compare(master.name);
  }

  async #compare(primary: string): Promise<void> {
    const instance = this.#instance;
    const { dialect } = instance;
    const triedAt = now();
    let found: Comparison | undefined;
    this.#isComparing = true;
    // If there is no login, the check `logs-in-to-peers` says why.
    const peer = await instance.openPeer(primary).catch(() => undefined);
    try {
      found = await peer?.use(async (session) => {
        const theirs = await traitsOf(session, dialect);
        const local = await instance.looks.get();
        const servers = {
          primary: theirs,
          own: await traitsOf(local, dialect),
          needs: await needsOf(local),
        };
        return {
          differences: serverDifferences({ ...servers, primaryName: primary }),
          madeAt: triedAt,
          uncomparedFor: 0,
        };
      });
    } catch (error) {
      // A lost connection is the matter of other checks.
      if (isAnswer(error))
        found = {
          differences: [],
          madeAt: undefined,
          uncomparedFor: 0,
          ...this.#last,
          failure: messageOf(error),
        };
    }
    this.#isComparing = false;
    if (found !== undefined && this.#tried.primary === primary) this.#last = found;
  }
}
