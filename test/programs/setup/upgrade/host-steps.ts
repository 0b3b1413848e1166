// What `koi-setup upgrade-step` does to a host in memory. The functions have the names of those in
// services/agent/src/postgresql/upgrade, and make the same checks and changes in the same order.
import { unreachable } from '@koi/lib/base/assert';
import type { Duration } from '@koi/lib/base/time';
import {
  type Layout,
  numberAndStageOf,
  type StepRequest,
  type Upgrade,
  type UpgradeAnswer,
  type UpgradeRequest,
  type VersionChange,
} from '@koi/lib/services/major-upgrade';
import { settingsAfter } from '../../../../services/setup/src/own-host/upgrade-step.ts';
import { type DatabaseHost, type Directory, NEXT, OLD, type Version } from './database-host.ts';

/** A step names each change just before it makes it. It can be interrupted there. A duration is a wait. */
export type Changes<Result = void> = Generator<string | Duration, Result, void>;

export type Answer = Partial<UpgradeAnswer>;

/** The step ends with this message, and with the exit code 1. */
export class StepError extends Error {}

const SWITCH_MAX: Duration = 30_000;
const SWITCH_LOOK: Duration = 5_000;

const REMOVAL = { removed: [{ path: layoutOf(OLD).data, bytes: 2 ** 30 }], kept: [] };

function layoutOf(version: Version): Layout {
  const configuration = `/etc/postgresql/${version}/main`;
  return {
    data: `/var/lib/postgresql/${version}/main`,
    configuration,
    rules: `${configuration}/pg_hba.conf`,
    bin: `/usr/lib/postgresql/${version}/bin`,
    version,
  };
}

export function moveFrom(version: Version): VersionChange {
  return {
    old: layoutOf(version),
    next: layoutOf(NEXT),
    oldSettings: { cluster: `${version}/main` },
    nextSettings: { cluster: `${NEXT}/main` },
  };
}

function requireServer({ server }: DatabaseHost, version: Version): void {
  if (server?.version !== version) throw new StepError(`no server of ${version} answers`);
}

function shutDown(host: DatabaseHost, version: Version): void {
  if (host.server?.version === version) host.stopServer();
}

function writeHold(data: Directory, kind: 'held' | 'replaced', now: Duration): void {
  if (!data.hasParent) throw new StepError('ENOENT: the directory of the hold does not exist');
  data.hold = { kind, since: now };
}

function endOf({ old, server }: DatabaseHost): string | undefined {
  const isDown = old.content?.endsInOrder && !old.isDisabled && server?.version !== OLD;
  return isDown && old.mark === 'good' ? `${old.content?.position}` : undefined;
}

function emptyNext(host: DatabaseHost): void {
  if (host.isOpen) throw new StepError('the new data may have taken writes, so koi keeps them');
  host.work?.delete('complete');
  host.next.content = undefined;
  host.next.isForeign = false;
  host.isLinked = false;
}

function removeNext(host: DatabaseHost): void {
  if (host.work === undefined) return;
  emptyNext(host);
  host.next.hold = undefined;
  host.work = undefined;
}

function claimNext(host: DatabaseHost): void {
  if (!host.isOpen) removeNext(host);
  if (host.next.content) throw new StepError('the new version needs its directory');
  host.next.mark = 'none';
  host.next.hold = undefined;
  host.work = new Set();
}

function* checkUpgrade(host: DatabaseHost): Changes<Answer> {
  if (host.settings === NEXT) return { move: moveFrom(NEXT) };
  claimNext(host);
  yield 'removes the trial';
  removeNext(host);
  requireServer(host, OLD);
  return { move: moveFrom(OLD), rehearsal: 1_000, removal: REMOVAL };
}

function freezePrimary(host: DatabaseHost): Answer {
  if (host.server?.isPrimary || !host.old.content?.endsInOrder)
    throw new StepError('the primary has not shut down in order');
  shutDown(host, OLD);
  return { end: endOf(host) };
}

function freezeStandby(host: DatabaseHost, now: Duration): Answer {
  if (host.isOpen) return {};
  if (host.server?.isPrimary) throw new StepError('its server has become a primary meanwhile');
  writeHold(host.old, 'held', now);
  shutDown(host, OLD);
  return { end: endOf(host) };
}

function requireEnd(host: DatabaseHost, { end }: Upgrade) {
  if (end === undefined || endOf(host) !== end)
    throw new StepError('the old data are not those of the shutdown');
  if (host.work === undefined) throw new StepError('ENOENT: there is no work directory');
  return host.work;
}

function* convertData(host: DatabaseHost, upgrade: Upgrade): Changes {
  const work = requireEnd(host, upgrade);
  work.add('converting');
  yield 'runs pg_upgrade';
  host.old.content &&= { ...host.old.content, position: host.old.content.position + 10 };
  host.convert();
  yield 'completes the new data';
  host.next.isForeign = false;
  work.add('patch').add('complete');
}

function* applyPatch(host: DatabaseHost, upgrade: Upgrade, hasPatch: () => boolean): Changes {
  const work = requireEnd(host, upgrade);
  emptyNext(host);
  yield 'links its tables';
  if (!hasPatch()) throw new StepError('the new files of the primary have not arrived');
  host.convert();
  host.old.isDisabled = false;
  host.next.isForeign = false;
  yield 'completes the new data';
  work.add('complete');
}

function* openNext(host: DatabaseHost, now: () => Duration): Changes {
  if (host.isOpen && host.old.content === undefined) return;
  if (!host.isOpen && host.work?.has('complete')) {
    host.old.isDisabled = true;
    yield 'marks the new data';
    host.next.mark = 'good';
  } else if (!host.isOpen) {
    emptyNext(host);
    host.next.mark = 'broken';
  }
  yield 'holds the old data as replaced';
  writeHold(host.old, 'replaced', now());
}

function hasOpened(host: DatabaseHost): boolean {
  return host.isOpen && (host.work !== undefined || host.old.hold !== undefined);
}

function* releaseOld(host: DatabaseHost): Changes {
  if (host.work !== undefined || hasOpened(host)) {
    if (host.work?.delete('converting')) shutDown(host, OLD);
    emptyNext(host);
    host.old.isDisabled = false;
    yield 'releases the old data';
  }
  host.old.hold = undefined;
}

function* abandonNext(host: DatabaseHost, now: Duration): Changes {
  writeHold(host.next, 'replaced', now);
  shutDown(host, NEXT);
  yield 'marks the old data';
  if (host.old.isDisabled) host.old.mark = 'broken';
  host.work = undefined;
}

function* undoUpgrade(host: DatabaseHost, now: Duration): Changes {
  if (!hasOpened(host)) {
    yield* releaseOld(host);
    return removeNext(host);
  }
  yield* abandonNext(host, now);
  yield 'releases the old data';
  host.old.hold = undefined;
}

function* cleanOld(host: DatabaseHost): Changes {
  for (let waited = 0; waited < SWITCH_MAX && host.service !== NEXT; waited += SWITCH_LOOK)
    yield SWITCH_LOOK;
  if (!host.isOpen || host.service !== NEXT)
    throw new StepError('koi does not use the new data yet, so the old data stay');
  host.work = undefined;
  yield 'removes the old data';
  Object.assign(host.old, { content: undefined, mark: 'none', hold: undefined, hasParent: false });
}

function* adoptConverted(host: DatabaseHost, identity: string | undefined): Changes {
  shutDown(host, NEXT);
  if (identity !== undefined) host.next.isForeign = false;
  yield 'marks the new data';
  host.next.mark = identity === undefined ? 'broken' : 'none';
  host.next.hold = undefined;
}

/** What a step needs besides its host. */
export interface Surroundings {
  now(): Duration;
  /** Whether the whole patch arrives on the standard input. */
  hasPatch(): boolean;
}

function* runAgent(
  host: DatabaseHost,
  request: UpgradeRequest,
  { now, hasPatch }: Surroundings,
): Changes<Answer> {
  switch (request.step) {
    case 'check':
      return yield* checkUpgrade(host);
    case 'check-converted':
      if (request.isPrimary && !host.next.content) throw new StepError('there are no new data');
      return { move: moveFrom(host.settings) };
    case 'adopt':
      yield* adoptConverted(host, request.identity);
      return {};
    case 'note':
      return {};
    case 'prepare':
      claimNext(host);
      requireServer(host, OLD);
      return {};
    case 'hold':
    case 'keep':
      writeHold(host.old, 'held', now());
      return {};
    case 'stop':
      return host.name === request.upgrade.primary
        ? freezePrimary(host)
        : freezeStandby(host, now());
    case 'convert':
      yield* convertData(host, request.upgrade);
      return {};
    case 'pack':
      if (!host.work?.has('patch')) throw new StepError('ENOENT: there is no patch');
      return {};
    case 'link':
      yield* applyPatch(host, request.upgrade, hasPatch);
      return {};
    case 'open':
      yield* openNext(host, now);
      return {};
    case 'tend':
      requireServer(host, NEXT);
      return {};
    case 'release':
      yield* releaseOld(host);
      return {};
    case 'undo':
      yield* undoUpgrade(host, now());
      return {};
    case 'clean':
      yield* cleanOld(host);
      return { removal: REMOVAL };
    case 'check-way-back':
      if (host.old.content === undefined) throw new StepError('the old data are gone');
      return {};
    case 'preview':
      return { removal: REMOVAL };
    default:
      return unreachable(request);
  }
}

/** Its first change needs no name: the caller has announced the step. */
export function* takeStep(
  host: DatabaseHost,
  request: StepRequest,
  surroundings: Surroundings,
): Changes<Answer> {
  if (request.step === 'watch') {
    host.watcher = { watch: request.watch, heardAt: surroundings.now() };
    return {};
  }
  if ('upgrade' in request) {
    const before = numberAndStageOf(host.stored);
    if (before !== request.expected)
      throw new StepError(
        'another koi-setup command has continued or ended this upgrade in the meantime',
      );
    host.stored = request.upgrade;
    if (request.step !== 'note' && before !== numberAndStageOf(request.upgrade))
      yield 'has stored the stage, and works';
  }
  const answer = yield* runAgent(host, request, surroundings);
  const settings = settingsAfter(request, host.name);
  const version = settings?.cluster === `${NEXT}/main` ? NEXT : OLD;
  if (settings !== undefined && version !== host.settings) {
    yield 'writes its settings';
    host.settings = version;
  }
  return answer;
}
