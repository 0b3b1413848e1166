// Compares a standby with the primary in what clients depend on (T5), in the background.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import * as v from 'valibot';
import type { Check } from '../core/facts/check.ts';
import { type Difference, differenceChecks, SERVES_CLIENTS } from '../core/rules/differences.ts';
import { inheritanceChecks } from '../core/rules/turned-roles.ts';
import { FormerPrimary } from '../io/former-primary.ts';
import { RepeatedComparison } from '../io/primary-comparison.ts';
import { ServerFull } from '../io/repeated-probe.ts';
import { now } from '../io/waiting.ts';
import { COMPARED, type Needs, type ServerTraits, serverDifferences } from './core/differences.ts';
import { addressesIn } from './server/bind-addresses.ts';
import type { Dialect } from './server/dialect.ts';
import type { MysqlInstance } from './server/instance.ts';
import { queryServerStatus, variablesOf } from './server/questions.ts';
import { Count, isServerError, type MysqlSession, Text } from './server/session.ts';

const COMPARE_EVERY: Duration = 15_000;

/** The interval while a difference fails the check, so that koi is ready soon after the remedy. */
const RETRY_EVERY: Duration = 2_000;

/**
 * Queries the server's current offset from UTC. Names cannot be compared: the zone may be SYSTEM on both hosts, and the
 * system's name for it depends on the season in which the server started.
 */
const ZONE = `select timestampdiff(minute, utc_timestamp(), convert_tz(utc_timestamp(), '+00:00', @@global.time_zone))
  minutes`;

const PLUGINS = `select plugin_name \`name\`, plugin_type \`type\` from information_schema.plugins
  where plugin_status = 'ACTIVE'`;

/** Queries the settings, version and plugins that koi compares between two servers. */
async function traitsOf(session: MysqlSession, dialect: Dialect): Promise<ServerTraits> {
  const values = await variablesOf(session, [...COMPARED, 'version', 'bind_address']);
  const { minutes } = await session.row(ZONE, v.object({ minutes: Text }));
  const used = await session.row(
    "show global status like 'Max_used_connections'",
    v.object({ Value: Count }),
  );
  return {
    values: values.set('time_zone', `UTC${minutes.startsWith('-') ? '' : '+'}${minutes} min`),
    hasTls: (await queryServerStatus(session, dialect)).hasTls,
    version: values.get('version') ?? '',
    connectionsUsed: Number(used.Value),
    addresses: addressesIn(values.get('bind_address') ?? '', dialect),
    plugins: await session.rows(PLUGINS, v.object({ name: Text, type: Text })),
  };
}

/** Queries the hosts and plugins of the accounts, and finds the function libraries that this host lacks. */
async function needsOf(session: MysqlSession): Promise<Needs> {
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

export class MysqlComparison {
  readonly #instance: MysqlInstance;
  #present: RepeatedComparison | undefined;
  /** What the primary reported in the last comparison. */
  #primaryTraits: ServerTraits | undefined;
  readonly #former: FormerPrimary<ServerTraits>;

  constructor(instance: MysqlInstance) {
    this.#instance = instance;
    this.#former = new FormerPrimary(instance, {
      read: async (host, last) => {
        const peer = await instance.openPeer(host);
        const traits = await peer.use((session) => traitsOf(session, instance.dialect));
        // The predecessor is now a standby with hardly any clients, so its last count as a primary is kept.
        return { ...traits, connectionsUsed: last?.connectionsUsed ?? Number.POSITIVE_INFINITY };
      },
      compare: (host, traits) => this.#differencesFrom(host, traits),
    });
  }

  get checks(): readonly Check[] {
    const { settings, isReadReplica } = this.#instance;
    if (this.#present === undefined)
      return inheritanceChecks(this.#former.inheritance, settings.differs, now());
    const intentions = { differs: settings.differs, isReadReplica };
    return differenceChecks(this.#present.result, intentions, now());
  }

  /** Discards the comparison. Called when the server has stopped. */
  forget(): void {
    this.#present = undefined;
  }

  /** Keeps comparing a primary with its predecessor, if it took over with a difference that harms clients. */
  refreshAsPrimary(): void {
    const [present, traits] = [this.#present, this.#primaryTraits];
    if (present !== undefined && traits !== undefined)
      this.#former.takeOver(present.primary, traits, present.result.differences);
    this.#present = undefined;
    this.#former.refresh(this.#instance.settings.differs);
  }

  /**
   * Starts a comparison with the master's server if one is due. `receives`: the standby is connected to the primary,
   * which therefore works.
   */
  refresh(receives: boolean): void {
    const { master, isSealing } = this.#instance.invocation;
    const hasMaster = master !== undefined && !isSealing;
    if (hasMaster) {
      if (this.#present?.primary !== master.name) this.#present = this.#startWith(master.name);
      const hasFault = this.checks.some(
        ({ name, result }) => name === SERVES_CLIENTS && result === 'failed',
      );
      this.#present.refresh(hasFault ? RETRY_EVERY : COMPARE_EVERY);
    }
    this.#present?.countObservation(hasMaster && receives);
  }

  #startWith(primary: string): RepeatedComparison {
    this.#primaryTraits = undefined;
    this.#former.forget();
    const comparison: RepeatedComparison = new RepeatedComparison(primary, async () => {
      // If the login fails, the check `logs-in-to-peers` reports why.
      const peer = await this.#instance.openPeer(primary);
      try {
        const traits = await peer.use((session) => traitsOf(session, this.#instance.dialect));
        if (comparison === this.#present) this.#primaryTraits = traits;
        return await this.#differencesFrom(primary, traits);
      } catch (error) {
        // Other checks report a lost connection.
        if (isServerError(error)) comparison.note({ failure: messageOf(error) });
        throw error;
      }
    });
    return comparison;
  }

  async #differencesFrom(
    primaryName: string,
    primary: ServerTraits,
  ): Promise<readonly Difference[]> {
    const { dialect, statusSession, invocation } = this.#instance;
    const local = await statusSession.get();
    const [own, needs] = [await traitsOf(local, dialect), await this.#readNeeds(local)];
    return serverDifferences({
      primary,
      own,
      needs,
      primaryName,
      clientAddresses: invocation.clientAddresses,
    });
  }

  /**
   * Runs `needsOf` on a new connection: its tables may be long or locked, and no status query may wait for that. Uses
   * the given session only if the server has no free connection.
   */
  #readNeeds(statusSession: MysqlSession): Promise<Needs> {
    return this.#instance.openLocal().then(
      (session) => session.use(needsOf),
      (error) => (error instanceof ServerFull ? needsOf(statusSession) : Promise.reject(error)),
    );
  }
}
