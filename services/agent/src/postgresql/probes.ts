// What the agent tries again and again, as a client or a takeover would: the disk, a new connection, and the logins.
// It also looks for tables that a takeover would empty, and compares a standby with its primary.
// And it moves the slots that keep WAL for the other hosts.

import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Check, Probes } from '../core/facts/check.ts';
import { probeDisks } from '../io/disk-probe.ts';
import { mayAccess, writtenAt } from '../io/owned-files.ts';
import { Refusal, RepeatedProbe, Withheld } from '../io/repeated-probe.ts';
import { type Schedules, TakeoverProbes } from '../io/takeover-probes.ts';
import { now, waitAtMost } from '../io/waiting.ts';
import { PostgresComparison } from './comparison.ts';
import { notesAfterLogin } from './core/archive-backlog.ts';
import type { Unlogged } from './core/checks.ts';
import { runningValue, segmentBytesOf } from './core/configuration-facts.ts';
import { addressesIn } from './core/server-settings.ts';
import type { SlotCopies } from './core/slot-rules.ts';
import type { Instance } from './server/instance.ts';
import { openLocal } from './server/local-session.ts';
import {
  PEER,
  type Peer,
  RECEIVERS,
  type Receivers,
  type ServerFacts,
  type ServerStatus,
} from './server/questions.ts';
import { codeOf, LACKS_RIGHT, NOT_ADMITTED, WRONG_PASSWORD } from './server/session.ts';
import { UnloggedTables } from './server/unlogged-tables.ts';
import { keepWal, type SlotFindings, unseenSlotChecks } from './steps/keep-wal.ts';
import { rehearsePromotion } from './steps/rehearse-promotion.ts';

/** The shortest pause between two searches for unlogged tables. */
const SEARCH_EVERY: Duration = 5_000;
/** The pause after a search is at least this multiple of its duration. With very many tables it takes long. */
const SEARCH_PAUSE_FACTOR = 100;

/**
 * The usual interval of login probes. Each costs both hosts a process and a hash. A change that koi can see starts the
 * next login at once.
 */
const LOGIN_EVERY: Duration = 20_000;

/**
 * How often koi opens a new connection to its own primary. Only that reveals a hung postmaster, since old connections
 * keep working.
 */
const PRIMARY_CLIENT_EVERY: Duration = 5_000;

/** The interval of logins while this host waits for a change on the other host. */
const URGENT_EVERY: Duration = 1_000;

/**
 * The interval of logins while this host differs from the master, or lacks its profile: the remedy may be a change
 * there.
 */
const DIFFERING_EVERY: Duration = 4_000;

/** How long a new search for slots waits for the standbys' answers. One of them may be dead. */
const LOGINS_MAX: Duration = 500;

const SLOTS_EVERY: Duration = 5_000;

/** The file that the disk probe writes. Backups and pg_rewind leave out files whose names begin like this. */
const PROBE_FILE = 'pgsql_tmp.koi';

/** Returns a text that changes when the file does. An unreadable file must fail a probe, not the whole observation. */
function stampOf(file: string): string {
  return mayAccess(file, 'read') ? `${writtenAt(file)}` : 'unreadable';
}

/**
 * Rethrows the error, as `Withheld` if a privilege is missing. The primary's agent grants what a takeover needs, and
 * its check role-koi fails if it cannot.
 */
function asWithheld(error: unknown): never {
  if (codeOf(error) !== LACKS_RIGHT) throw error;
  throw new Withheld(`${messageOf(error)}. If this persists, grant that privilege to the role koi`);
}

/** Returns the directories of the data, the WAL and the tablespaces. Each may be on a file system of its own. */
async function storageOf(data: string): Promise<readonly string[]> {
  const links = join(data, 'pg_tblspc');
  const tablespaces = (await readdir(links)).map((name) => join(links, name));
  return [data, join(data, 'pg_wal'), ...tablespaces];
}

export class PostgresProbes {
  readonly #instance: Instance;
  readonly #probes: TakeoverProbes<Peer>;
  readonly #search: RepeatedProbe<readonly string[]>;
  #searchTime: Duration = 0;
  readonly #tables: UnloggedTables;
  readonly #slots: RepeatedProbe<SlotFindings | undefined>;
  #receivers: Receivers = [];
  #copies: SlotCopies = new Map();
  /** The facts given to the last `refresh`, which starts the probes. */
  #facts: ServerFacts = { serverStatus: undefined, details: undefined };
  readonly #comparison: PostgresComparison;

  constructor(instance: Instance) {
    const wake = () => instance.agent.wake();
    this.#instance = instance;
    this.#probes = new TakeoverProbes(
      {
        disk: () => this.#tryDisks(),
        storage: async () => ({ directories: await storageOf(instance.data) }),
        client: async () => (await openLocal(instance.address)).close(),
        logIn: (host) => this.#logIn(host),
      },
      wake,
    );
    this.#tables = new UnloggedTables(instance);
    this.#search = new RepeatedProbe(() => this.#findUnlogged(), wake);
    this.#slots = new RepeatedProbe(async () => {
      const { serverStatus, details } = this.#facts;
      const segmentBytes = segmentBytesOf(details?.configuration);
      const heard = { receivers: this.#receivers, copies: this.#copies };
      return serverStatus && (await keepWal(instance, serverStatus, heard, segmentBytes));
    });
    this.#comparison = new PostgresComparison(instance);
  }

  get results(): Probes {
    return this.#probes.results;
  }

  /** How this server differs from the primary, and the warnings about its slots and addresses. */
  get checks(): readonly Check[] {
    const { value, result } = this.#slots;
    const isPrimary = this.#facts.serverStatus?.isStandby === false;
    const unseen =
      result?.failure && unseenSlotChecks(this.#instance, isPrimary, result.failure.why);
    return [
      ...this.#comparison.checks,
      ...(unseen ?? value?.checks ?? []),
      ...this.#instance.listening.report.checks,
    ];
  }

  /** The settings that no restart of this standby would change. */
  get raised(): readonly string[] {
    return this.#comparison.raised;
  }

  /**
   * Some unlogged tables, or why the search has failed. Undefined until a search on this primary has ended, and if
   * their loss is accepted.
   */
  get unlogged(): Unlogged | undefined {
    const { value, result } = this.#search;
    if (this.#facts.serverStatus?.isStandby !== false) return undefined;
    if (value !== undefined) return { tables: value };
    return result?.failure && { failure: result.failure.why };
  }

  /** What a host has answered at the last login. */
  peer(host: string | undefined): Peer | undefined {
    return this.#probes.peer(host);
  }

  /**
   * Starts the probes that are due, and resolves when each takeover probe has a result. In the background it also
   * creates, advances and drops koi's replication slots, and updates this server's profile. `urgent`: the hosts whose
   * next answer this host waits for.
   */
  refresh(facts: ServerFacts, peers: readonly string[], urgent: readonly string[]): Promise<void> {
    const { invocation, settings, run } = this.#instance;
    const { serverStatus, details } = facts;
    this.#facts = facts;
    run.noteTls(details && runningValue(details.configuration, 'ssl'));
    // No status call waits for the search.
    if (serverStatus?.isStandby === false && !settings.mayLose.includes('unlogged-tables'))
      void this.#search.refresh(Math.max(SEARCH_EVERY, SEARCH_PAUSE_FACTOR * this.#searchTime));
    else this.#search.forget();
    this.#copies = this.#copiesOn(peers);
    if (!invocation.isSealing)
      void this.#slots.refresh(
        SLOTS_EVERY,
        [
          serverStatus?.file,
          serverStatus?.senders.length,
          invocation.inSync?.members,
          settings.mayLose,
          ...this.#copies,
        ].join(' '),
      );
    const master = peers.find((host) => host === invocation.master?.name);
    this.#comparison.refresh(serverStatus, this.peer(master)?.isStandby === false);
    if (serverStatus !== undefined) this.#watchListening();
    return this.#probes.refresh(peers, serverStatus && this.#schedulesAfter(serverStatus, urgent));
  }

  /** Looks again for what this primary would destroy by stepping down, for at most `limit`. Call it after `refresh`. */
  async searchAgain(peers: readonly string[], limit: Duration): Promise<void> {
    const { agent, settings } = this.#instance;
    const log = (error: unknown) => agent.log(messageOf(error));
    const findSlots = async () => {
      await waitAtMost(Math.min(LOGINS_MAX, limit / 2), this.#probes.repeatLogins(), log);
      this.#copies = this.#copiesOn(peers);
      await this.#slots.repeat();
    };
    const searches = Promise.all([
      settings.mayLose.includes('unlogged-tables') || this.#search.repeat(),
      settings.mayLose.includes('logical-slots') || findSlots(),
    ]);
    await waitAtMost(limit, searches, log);
  }

  /** Leaves out a host that has not answered, since a standby keeps its copies through a restart. */
  #copiesOn(peers: readonly string[]): SlotCopies {
    return new Map(
      peers.flatMap((host) => {
        const peer = this.peer(host);
        return peer?.isStandby ? [[host, peer.failoverSlots]] : [];
      }),
    );
  }

  #watchListening(): void {
    const { listening, postmaster, settings, invocation } = this.#instance;
    const filed = this.#comparison.filedAddresses;
    if (filed === undefined) return;
    const server = { process: postmaster?.id, port: settings.port, configured: addressesIn(filed) };
    listening.refresh(server, invocation);
  }

  #schedulesAfter(serverStatus: ServerStatus, urgent: readonly string[]): Schedules {
    const { peerSettings, invocation, places } = this.#instance;
    const { passfile, tls, tlsCa, tlsDomain, offersTls, differs } = peerSettings;
    const { revision, awaitsMaster } = this.#comparison;
    const circumstances = [
      stampOf(passfile),
      passfile,
      tls,
      tlsCa,
      tlsDomain,
      offersTls,
      differs,
      // The role's password comes to a standby by replication, so a change of it is seen here, too.
      this.#facts.details?.role?.verifier,
      invocation.value,
      revision,
    ].join(' ');
    return {
      client: {
        every: serverStatus.isStandby ? LOGIN_EVERY : PRIMARY_CLIENT_EVERY,
        circumstances: `${stampOf(places.rules)} ${serverStatus.loadedAt}`,
      },
      login: (host) => {
        const usual =
          awaitsMaster && host === invocation.master?.name ? DIFFERING_EVERY : LOGIN_EVERY;
        const isAwaited = urgent.includes(host) || this.#slots.value?.lacking.includes(host);
        return { every: isAwaited ? URGENT_EVERY : usual, circumstances };
      },
    };
  }

  async #tryDisks(): Promise<void> {
    const instance = this.#instance;
    await probeDisks([instance.data, instance.inData('pg_wal')], PROBE_FILE);
    const { serverStatus, details } = this.#facts;
    if (serverStatus?.isStandby)
      await rehearsePromotion(instance.data, segmentBytesOf(details?.configuration));
  }

  async #findUnlogged(): Promise<readonly string[]> {
    const start = now();
    const tables = await this.#tables.find();
    this.#searchTime = Math.min(now() - start, SEARCH_EVERY);
    return tables;
  }

  /**
   * Logs in to another host as the role koi, and returns its state. Also records its archive backlog and, for the
   * master, its standbys' positions and its profile.
   */
  async #logIn(host: string): Promise<Peer> {
    const { settings, run } = this.#instance;
    const remedies: Readonly<Record<string, string>> = {
      [WRONG_PASSWORD]: `Put the same password in ${settings.passfile} on all hosts`,
      [NOT_ADMITTED]:
        'If this host connects from an address that koi does not know, add that address to the "peer-networks" setting',
    };
    const peer = await this.#instance
      .withPeer(host, 5_000, async (session) => {
        const answer = await session.ask(PEER).catch(asWithheld);
        const isPrimary = host === this.#instance.invocation.master?.name && !answer.isStandby;
        if (!isPrimary || !answer.hasRights) return answer;
        this.#receivers = await session.ask(RECEIVERS).catch(asWithheld);
        await this.#comparison.fetchProfile(host, session);
        return answer;
      })
      .catch((error) => {
        const remedy = remedies[codeOf(error) ?? ''];
        throw remedy === undefined ? error : new Refusal(`${error.message}. ${remedy}`);
      });
    if (!peer.hasRights)
      throw new Refusal(
        "the role koi is missing privileges on that host. The master's agent will grant them again",
      );
    const told = { ...peer, host, isMaster: host === this.#instance.invocation.master?.name };
    run.setFlags(notesAfterLogin(run.flags, told, Date.now()));
    return peer;
  }
}
