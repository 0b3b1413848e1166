// Gives a database or a pooler to systemd. The agent's program deals with the server, and this file with its unit.

import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { hasCode } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import { ForeignLinkError } from '@koi/lib/config/guarded-path';
import type { CopiedService } from '@koi/lib/services/configuration-copy';
import type { Findings } from '@koi/lib/services/hand-back';
import { commandOf } from '@koi/lib/services/major-upgrade';
import { ReleaseAnswer, type ReleaseRequest } from '@koi/lib/services/server-release';
import { shippedAgents } from '@koi/lib/settings/agent-folders';
import { hasRole } from '@koi/lib/settings/shipped-agents';
import { refused } from '@koi/lib/terminal/command-failure';
import { askAgent } from '../configuration/agent-step.ts';
import { passwordOf, typedSettings } from '../configuration/copied-services.ts';
import { askProgram, ownerOf } from '../own-host/agent-program.ts';
import { storedUpgrade } from '../own-host/postgresql-service.ts';
import { changeAsRoot } from './root-files.ts';
import {
  type DepartureFacts,
  describeRestart,
  type LeavingService,
  type Release,
} from './service-release.ts';
import {
  enableUnit,
  namesFile,
  propertyOf,
  requireActive,
  startUnit,
  usableUnit,
} from './systemd-units.ts';

type Agent = CopiedService['agent'];

/** The time that a server has to start. A recovery after a crash takes as long as the data need. */
const START_MAX: Duration = 3_600_000;

/** The pause between two polls, each of which starts the agent's program. */
const POLL_INTERVAL: Duration = 500;

/** These agents have a check of whether the server would start with its present files. */
const WATCH_THEIR_FILES: readonly Agent[] = ['postgresql', 'pgbouncer'];

/** Throws while a major upgrade of this service is unfinished on this host. */
export function requireNoUpgrade({ name }: CopiedService): void {
  const upgrade = storedUpgrade();
  if (upgrade?.service !== name || ['finished', 'gone-back'].includes(upgrade.stage)) return;
  throw refused(
    `the upgrade to PostgreSQL ${upgrade.version} is still in progress`,
    `first run \`${commandOf(upgrade)}\` with --finish or --go-back`,
  );
}

/**
 * Throws if the server may not restart with its configuration files, which may have changed since its start.
 * copy-config has the same check.
 */
async function tryFiles(service: CopiedService): Promise<void> {
  const { source } = await askAgent({ step: 'pack', service });
  const { obstacles } = (await askAgent({ step: 'compare', service, source })).findings;
  if (obstacles.length > 0)
    throw refused(
      obstacles.map((text) => `${service.name} might fail to restart: ${text}`).join('\n'),
    );
}

/**
 * Whether the unit is named after the service's agent or user. A1: the database's user must not make root start any
 * other unit.
 */
function isUnitOf(service: CopiedService, unit: string): boolean {
  const [, name] = /^(.*?)(d|-server|-\d+|@[\w.-]+)?(\.service)?$/.exec(unit) ?? [];
  return name === service.agent || name === ownerOf(service).name;
}

/**
 * Returns the service's password, or undefined if its file is missing or behind another user's link. The agent's
 * program then tries with its own rights if it needs the password, and reports the error.
 */
function guardedPassword(service: CopiedService): string | undefined {
  try {
    return passwordOf(service);
  } catch (error) {
    if (error instanceof ForeignLinkError || hasCode(error, 'ENOENT')) return undefined;
    throw error;
  }
}

/** Hands a database or a pooler on this host back to systemd. */
export class DatabaseRelease implements Release {
  readonly runsOn: Release['runsOn'];
  readonly #agent: Agent;

  constructor(agent: Agent) {
    this.#agent = agent;
    this.runsOn = hasRole(agent, 'pooler') ? 'everywhere' : 'kept-standbys';
  }

  describe(departure: DepartureFacts): readonly string[] {
    const { primary, standbys, keepsStandbys } = departure;
    if (this.runsOn === 'everywhere')
      return [`each pooler restarts under systemd, and always sends its clients to ${primary}`];
    const ofStandbys = keepsStandbys
      ? `the standbys on ${standbys} keep replicating, but commits do not wait for them`
      : `the standbys on ${standbys} are stopped, and keep their data. To keep them replicating, use --keep-standbys`;
    return [describeRestart(departure), ...(standbys === '' ? [] : [ofStandbys])];
  }

  async inspect(leaver: LeavingService): Promise<Findings> {
    const service = await this.#serviceOf(leaver);
    const runs = leaver.role !== 'parked' || this.runsOn === 'everywhere';
    requireNoUpgrade(service);
    if (runs && !WATCH_THEIR_FILES.includes(this.#agent)) await tryFiles(service);
    const { places, settings, namedFile, ...answer } = await this.#ask('inspect', leaver);
    const units = answer.units.filter((unit) => isUnitOf(service, unit));
    const fitting = units.filter((unit) => namedFile === undefined || namesFile(unit, namedFile));
    // Redis has no mark that would show whether koi has taken the server over.
    if (
      this.#agent === 'redis' &&
      fitting.some((one) => propertyOf(one, 'ActiveState') === 'active')
    )
      throw refused(
        'koi never took over this server, so there is nothing to hand back',
        'remove the service from that host instead',
      );
    if (!runs) return { units: [], places, settings };
    const unit = usableUnit([...fitting, ...units], service.name);
    if (fitting.length > 0) return { units: [unit], places, settings };
    throw refused(
      `${unit} does not read ${namedFile}`,
      `run \`systemctl edit ${unit}\`, and add that file to the unit's command line`,
    );
  }

  async prepare(leaver: LeavingService): Promise<void> {
    await this.#ask('prepare', leaver);
  }

  async endWaiting(leaver: LeavingService, findings: Findings): Promise<void> {
    await this.#ask('endWaiting', leaver, findings);
  }

  async release(leaver: LeavingService, findings: Findings): Promise<readonly string[]> {
    const { notes } = await this.#ask('configure', leaver, findings);
    const [unit] = findings.units;
    if (unit === undefined) return [];
    // At a boot, Debian's postgresql.service starts the units postgresql@.
    enableUnit(unit.replace(/@.*/, '.service'));
    startUnit(unit);
    return notes;
  }

  async finish(leaver: LeavingService, findings: Findings): Promise<readonly string[]> {
    const deadline = performance.now() + START_MAX;
    for (;;) {
      const { missing, notes } = await this.#ask('finish', leaver, findings);
      if (missing === undefined) return notes;
      for (const unit of findings.units) requireActive(unit, missing);
      if (performance.now() > deadline)
        throw refused(
          `gave up on ${leaver.service} after an hour: ${missing}`,
          "check the server's log for the cause",
        );
      await sleep(POLL_INTERVAL);
    }
  }

  async whyNotFollowing(leaver: LeavingService, findings: Findings): Promise<string | undefined> {
    return (await this.#ask('follows', leaver, findings)).missing;
  }

  /** Builds the service from the variables in its note, since it may have left the services directory. */
  async #serviceOf({ service: name, variables }: LeavingService): Promise<CopiedService> {
    const agent = this.#agent;
    return { name, agent, settings: await typedSettings(join(shippedAgents(), agent), variables) };
  }

  /**
   * Runs a step in the agent's program, and makes the file changes that need root. For `inspect` it only checks them.
   */
  async #ask(
    step: ReleaseRequest['step'],
    leaver: LeavingService,
    findings?: Findings,
  ): Promise<ReleaseAnswer> {
    const service = await this.#serviceOf(leaver);
    const request = { ...leaver, step, service, findings, password: guardedPassword(service) };
    const answer = await askProgram('release', request, ReleaseAnswer);
    for (const file of answer.forRoot)
      await changeAsRoot(file, service, { isTrial: step === 'inspect' });
    return answer;
  }
}
