// M4, M6: prepares koi-runner for a sudden end of its process or its lease. It manages the record for the next
// process, koi-deadman, which then demotes the services, the lock between the two, and the fence hook. The loop
// calls this file before any action that depends on them.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration } from '@koi/lib/base/time';
import { KILL_SHARE } from '@koi/lib/config/lost-lease-times';
import type { LeaseUpdate, ScriptEnvironment } from '../../core/facts/effect.ts';
import type { Input, TakenDown } from '../../core/facts/input.ts';
import { mayBeActive, type RunnerRecord, type ServiceRecord } from '../../core/facts/record.ts';
import { changePriority } from '../process/priority.ts';
import type { ServiceTree } from '../process/process-tree.ts';
import type { ScriptRunner } from '../script/script.ts';
import { Deadman, type DeadmanOptions } from './deadman.ts';
import type { DeadmanResult } from './deadman-result.ts';
import type { WatchedService } from './deadman-watch.ts';
import { callFence } from './fence.ts';

export interface DeadmanLinkOptions extends Omit<DeadmanOptions, 'onActed' | 'restoreOthers'> {
  readonly store: { keep(record: RunnerRecord): void; restore?(): boolean };
  readonly scripts: Pick<ScriptRunner, 'plans' | 'state'>;
  readonly feed: (input: Input) => void;
}

/** How koi-deadman demotes a service, and the part of the record from which that follows. */
interface KeptPlan {
  readonly source: unknown;
  readonly watched: readonly WatchedService[];
}

export class DeadmanLink {
  readonly #options: DeadmanLinkOptions;
  readonly deadman: Deadman;
  /** The last record that was stored, without what changes all the time. */
  #kept: RunnerRecord | undefined;
  /** The services that koi-deadman watches. */
  #watched: readonly WatchedService[] = [];
  /** The entries of that list, by service. Undefined before the first record. */
  #plans: ReadonlyMap<string, KeptPlan> | undefined;
  /** The services that have a real-time priority because they are taken down. */
  #raised: readonly WatchedService[] = [];
  /** The epoch of that takedown. */
  #raisedIn = 0;

  constructor(options: DeadmanLinkOptions) {
    this.#options = options;
    this.deadman = new Deadman({
      ...options,
      onActed: (result) => this.#onActed(result),
      restoreOthers: () => {
        options.scripts.state.restore();
        return options.store.restore?.() ?? false;
      },
    });
  }

  /**
   * Stores the record if the next process needs the change, and updates koi-deadman's list of services. Status scripts,
   * the most frequent ones, cause no write, because the next process runs them again. The end of the lease is stored by
   * `lease`.
   */
  keep(record: RunnerRecord): void {
    const services = record.services.map((service) =>
      service.running?.action === 'status' ? { ...service, running: undefined } : service,
    );
    const lasting = { ...record, services, run: 0, lease: { ...record.lease, leaseEnd: 0 } };
    if (deepEqual(lasting, this.#kept)) return;
    this.#options.store.keep({ ...record, services });
    this.#kept = lasting;
    this.#watch(record);
  }

  /** Stores the lease, and notifies the core if koi-deadman has already taken the lock. */
  lease(update: LeaseUpdate): void {
    if (!this.deadman.lease(update)) this.#yieldTo(update.epoch);
  }

  /**
   * Tries to take the demotion lock, and reports its owner to the core. If this process has it, the services get a
   * real-time priority.
   */
  claim(epoch: number, force: boolean): void {
    const by = this.deadman.claim(epoch, force) ? 'runner' : 'deadman';
    this.#options.feed({ kind: 'demotion-claimed', epoch, by });
    if (by === 'deadman') return;
    this.#raised = this.#watched;
    this.#raisedIn = epoch;
    // The scripts start first.
    setImmediate(() => changePriority('raise', treesOf(this.#raised)));
  }

  fence(epoch: number, reason: string): void {
    const { fence, log } = this.#options;
    void callFence(fence, { reason, epoch }, log);
  }

  /** Gives koi-deadman the promoted services, if they have changed. */
  #watch({ lease: { epoch, released }, services }: RunnerRecord): void {
    // A service that is promoted without ever having had a lease here is taken down by the core.
    const promoted =
      epoch > released ? services.filter((one) => mayBeActive(one) || one.mayRunByHand) : [];
    // Making a plan takes several file accesses, so only those of changed services are made again.
    const plans = new Map<string, KeptPlan>();
    let hasChanged = promoted.length !== this.#plans?.size;
    for (const service of promoted) {
      const { definition, held, removed, suspendFor, skipsOrder } = service;
      const proof = proofOf(service);
      const source = { epoch, definition, held, removed, suspendFor, skipsOrder, proof };
      const before = this.#plans?.get(definition.name);
      const isSame = before !== undefined && deepEqual(source, before.source);
      const watched = isSame ? before.watched : this.#demotionPlanOf(service, epoch);
      plans.set(definition.name, { source, watched });
      hasChanged ||= !isSame;
    }
    this.#plans = plans;
    if (!hasChanged) return;
    this.#watched = [...plans.values()].flatMap(({ watched }) => watched);
    // A host may be elected again before its list has ever been empty.
    if (this.#watched.length === 0 || epoch > this.#raisedIn) {
      changePriority('reset', treesOf(this.#raised));
      this.#raised = [];
    }
    if (!this.deadman.watch(this.#watched)) this.#yieldTo(epoch);
  }

  /** Returns koi-deadman's entry for a service as a list of one, or an empty list if its scripts are unknown. */
  #demotionPlanOf(service: ServiceRecord, epoch: number): readonly WatchedService[] {
    const { definition, held, suspendFor, skipsOrder } = service;
    const { name } = definition;
    // F6: a freeze waits for no other service.
    const priority = suspendFor === undefined && !skipsOrder ? definition.priority : undefined;
    const { demoteGrace, log, scripts } = this.#options;
    const { plans, state } = scripts;
    const environment: ScriptEnvironment = {
      reason: 'lost-lease',
      time: KILL_SHARE * demoteGrace,
      promoted: true,
      state: 'standby',
      epoch,
      master: undefined,
      held,
    };
    const demote = plans.planOf(name, 'demote', { ...environment, suspendFor });
    const stop = plans.planOf(name, 'stop', environment);
    if (demote === undefined || stop === undefined) {
      log.error(`${name}: its scripts are unknown, so koi-deadman cannot demote it`);
      return [];
    }
    const tree = state.trees.treeOf(name);
    const named = state.reportFiles.cgroupsOf(name);
    const reach = { tree, named, ...proofOf(service) };
    return [{ name, priority, demote, stop, ...reach, removal: plans.removalOf(name, held) }];
  }

  #yieldTo(epoch: number): void {
    this.#options.feed({ kind: 'demotion-claimed', epoch, by: 'deadman' });
  }

  #onActed(result: DeadmanResult): void {
    const { feed, log, scripts } = this.#options;
    const { epoch, services, story, leaseEnd, done } = result;
    for (const line of story) log.warn(`deadman: ${line}`);
    const took: Duration = done - leaseEnd;
    const names = services.map(({ name, outcome }) => `${name} ${outcome}`).join(', ');
    log.warn(
      `koi-deadman took down the services of epoch ${epoch}, finishing ${took} ms after the lease expired: ${names}`,
    );
    feed({
      kind: 'deadman-acted',
      epoch,
      after: Math.max(0, took),
      // This process has to take down the services that are left.
      services: services.flatMap(({ name, outcome }): { name: string; outcome: TakenDown }[] => {
        if (outcome === 'left') return [];
        if (outcome === 'demoted' && scripts.state.reportFiles.isSuspended(name))
          return [{ name, outcome: 'suspended' }];
        return [{ name, outcome: outcome === 'killed-and-stopped' ? 'killed' : outcome }];
      }),
    });
  }
}

/** L1: returns the flags that say whether a kill is enough to prove that a service is down. */
function proofOf({ hasOnlyProcesses = false, isOnlyAssumed = false }: ServiceRecord) {
  return { hasOnlyProcesses, isOnlyAssumed };
}

function treesOf(services: readonly WatchedService[]): readonly ServiceTree[] {
  return services.map(({ tree }) => tree);
}
