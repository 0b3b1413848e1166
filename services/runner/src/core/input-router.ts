// Passes each input of koi-runner's core to the parts that it concerns.
import { actByKind, type ByKind } from '@koi/lib/base/by-kind';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { describeDuration, earliest, type Instant } from '@koi/lib/base/time';
import type { Assignment } from '@koi/lib/protocol/report';
import type { Input } from './facts/input.ts';
import type { RunnerParts } from './runner-parts.ts';
import { notePromotion } from './service/promotion-times.ts';
import { endBesideDeadman, hasDeclined } from './service/script-outcome.ts';

export class InputRouter {
  readonly #parts: RunnerParts;
  /** The leader's count of `reconfigure` commands. Undefined before the first assignment. */
  #reconfigure: number | undefined;

  constructor(parts: RunnerParts) {
    this.#parts = parts;
  }

  route(input: Input, now: Instant): void {
    actByKind(this.#inputs, input, now);
  }

  readonly #inputs: ByKind<Input, [now: Instant]> = {
    time: () => {},
    folder: ({ services }, now) => {
      for (const text of this.#parts.supervision.onFolder(services, now)) {
        this.#parts.noteProblem({ service: '', action: 'unsafe-scripts', text }, now);
      }
      this.#parts.lostRecord.onFolder();
    },
    'other-groups': ({ loads }) => {
      this.#parts.supervision.capacity.otherLoads = loads;
    },
    'used-elsewhere': ({ services }, now) => {
      if (this.#parts.supervision.admission.noteUsedElsewhere(services)) this.#parts.roundAt = now;
    },
    'other-databases': ({ databases }, now) => this.#parts.checks.onOtherDatabases(databases, now),
    'folder-failed': ({ reason }, now) => {
      this.#parts.say('error', `the services directory cannot be read: ${reason}`);
      this.#parts.supervision.demandStatus(now);
    },
    'elector-connected': ({ elector, address }, now) => {
      this.#parts.electorContact.hear(elector, {}, now);
      this.#parts.reporting.connected(address);
    },
    'elector-lost': ({ elector }) => this.#parts.electorContact.lose(elector),
    'elector-heard': ({ elector, fewer }, now) =>
      this.#parts.electorContact.hear(elector, { fewer }, now),
    assignment: ({ elector, assignment }, now) => {
      this.#parts.electorContact.hear(elector, assignment, now);
      this.#onAssignment(elector, assignment, now);
    },
    wall: ({ offset }) => {
      this.#parts.reporting.wallOffset = offset;
    },
    late: ({ away }, now) => {
      if (!this.#parts.reporting.late(away, now)) return;
      this.#parts.say('warn', `this daemon was stalled for ${describeDuration(away)}`);
    },
    options: ({ options }, now) => {
      // Running scripts keep their time limit, and a remembered failure keeps its delay.
      Object.assign(this.#parts.options, options);
      this.#parts.roundAt = earliest(this.#parts.roundAt, now + options.statusInterval);
    },
    stop: ({ endsHost = false }, now) => this.#onStop(endsHost, now),
    detach: () => {
      this.#parts.say('info', 'detaching: everything is left running for the next koi-runner');
      this.#parts.shutdown.detached = true;
    },
    'demotion-claimed': ({ epoch, by }, now) => this.#parts.lostLease.onClaimed(epoch, by, now),
    'deadman-acted': (input, now) => {
      this.#parts.fail(this.#parts.lostLease.onActed(input, now), now);
    },
    'script-events': ({ events }, now) => {
      for (const event of events) this.route(event, now);
    },
    'script-started': ({ run, processId }, now) =>
      this.#parts.supervision.onStarted(run, processId, now),
    'script-ended': (input, now) => this.#onScriptEnd(input, now),
    killed: ({ service, reach }) => {
      this.#parts.supervision.kills.onKilled(service, reach);
      this.#parts.lostLease.onKilled(service, reach);
    },
    'status-wanted': ({ service, isStalled, value }, now) => {
      if (isStalled) this.#onStalled(service);
      if (value !== undefined) this.#onValue(service, value);
      this.#parts.supervision.demandStatusOf(service);
      this.#parts.checks.onStatusWanted(service, now);
    },
    'check-ended': (input, now) => {
      const promotion = this.#parts.checks.onEnded(input.run, input, now);
      if (promotion === undefined) return;
      this.#parts.reporting.scriptClock.note(promotion.service.name, 'promote', promotion.took);
      notePromotion(promotion.service, promotion.took);
    },
    compared: ({ service, checks }) => this.#parts.supervision.onCompared(service, checks),
    surveyed: (survey) => this.#parts.checks.onSurveyed(survey),
    'past-failures': ({ failures }, now) => this.#parts.checks.recall(failures, now),
  };

  /** D16: accepts a report of stalled writes from a promoted service, unless it may already write alone. */
  #onStalled(name: string): void {
    const { supervision, servicesAlone, say } = this.#parts;
    const isPromoted = supervision.services.some((one) => one.name === name && one.promoted);
    if (!isPromoted || servicesAlone.includes(name)) return;
    if (supervision.replicas.stall(name))
      say('warn', `${name}: writes are waiting, because it has lost all its standbys`);
  }

  /** Stores a promoted service's value in maintenance. At other times, the end of its status does that. */
  #onValue(name: string, value: string): void {
    const { supervision, subscriber, maintenance, promoted } = this.#parts;
    const service = supervision.services.find((one) => one.name === name);
    if (maintenance && promoted && service?.state === 'promoted') subscriber.keep(name, value);
  }

  #onScriptEnd(input: Extract<Input, { kind: 'script-ended' }>, now: Instant): void {
    const { supervision, reporting, subscriber, lostLease } = this.#parts;
    const { run, reported = {} } = input;
    const service = supervision.serviceOfRun(run);
    if (service?.running === undefined) return;
    const { name, running, promoted } = service;
    // M8: this comes first, so that the last status before maintenance cannot fail either.
    this.#parts.ownLease.takeMaintenance(supervision.notice.ended(service), now);
    const end =
      promoted && lostLease.yieldsToDeadman
        ? endBesideDeadman(running.action, input.end, reported)
        : input.end;
    const circumstances = {
      maintenance: this.#parts.maintenance,
      hasRunInCluster: subscriber.values.has(name),
    };
    const failure = supervision.onEnded(run, { end, reported }, circumstances, now);
    if (failure !== undefined) this.#parts.fail([failure], now);
    // K2: such a promotion is measured when its check passes.
    if (end.kind === 'exited' && !(running.action === 'promote' && service.awaitsCheck)) {
      reporting.scriptClock.note(name, running.action, now - running.since);
      if (running.action === 'promote' && service.isServing)
        notePromotion(service, now - running.since);
    }
    if (failure === undefined && hasDeclined(running.action, end, reported)) {
      this.#parts.decline(service, `${reported.declined}`, now);
    }
    if (reported.value === undefined) return;
    if (running.action === 'demote') subscriber.keepLast(name, reported.value);
    // Only the master's services can store values in the cluster.
    else if (this.#parts.promoted) subscriber.keep(name, reported.value);
  }

  #onAssignment(elector: string, assignment: Assignment, now: Instant): void {
    const { ownLease, reporting, subscriber, supervision, recovery, say } = this.#parts;
    const wasInMaintenance = this.#parts.maintenance;
    const { told, maintenance } = ownLease.record;
    const sentAt = reporting.sentAt(assignment.number);
    // This comes first: if the assignment also starts maintenance, the lease would not end any more.
    if (ownLease.isOvertakenBy(assignment, now)) this.#parts.lostLease.onOvertaken(now);
    const delays = (coming: Assignment['maintenance']) =>
      supervision.notice.delays(coming, supervision.services, subscriber.inSync, now);
    if (!ownLease.accept(assignment, sentAt, now, delays)) return;
    reporting.answered(assignment.number, elector, now);
    this.#parts.proxies = assignment.proxies;
    this.#parts.switchover = assignment.switchover;
    this.#parts.confirms = assignment.confirms === true;
    this.#parts.isOnTrial = assignment.onTrial === true;
    this.#parts.checks.plannedTimes = assignment.promotionTimes ?? [];
    const { members } = subscriber;
    subscriber.hear(assignment.bulletin);
    if (supervision.renamedDatabases.hear(subscriber.bulletin, ownLease.unreleased))
      this.#parts.roundAt = now;
    if (supervision.admission.hear(subscriber.bulletin)) this.#parts.roundAt = now;
    const { data, replicas, services, newServices, containment } = supervision;
    newServices.hearProven(subscriber.bulletin?.proven ?? []);
    if (!deepEqual(members, subscriber.members)) {
      for (const { status } of services) status.endRest(now);
    }
    if (told !== undefined && assignment.release > told.release) replicas.followAnew(services);
    replicas.ask(assignment.seal ?? 0, services);
    data.ask(assignment.dataRound ?? 0, services);
    if (wasInMaintenance && !this.#parts.maintenance) supervision.requireProof();
    // A runner that was cut off may have missed the start of a maintenance, so this compares the counts of changes.
    if (ownLease.record.maintenance.change !== maintenance.change && !this.#parts.maintenance)
      replicas.withdrawDurable(services);
    containment.hear(assignment.restartOrders ?? []);
    if (recovery.hear(assignment.recovery)) {
      say('info', 'clearing failures on request');
      containment.retryAll();
      this.#parts.emit({ kind: 'recover' });
      if (!supervision.failed) recovery.settle();
    }
    const before = this.#reconfigure;
    this.#reconfigure = assignment.reconfigure;
    if (before === undefined || assignment.reconfigure <= before) return;
    say('info', 'reloading the configuration on request');
    this.#parts.emit({ kind: 'reconfigure' });
    this.#parts.roundAt = now;
  }

  #onStop(endsHost: boolean, now: Instant): void {
    const { shutdown, supervision, maintenance, keepsServices } = this.#parts;
    if (!shutdown.begun) {
      shutdown.endsHost = endsHost;
      const services =
        maintenance && !endsHost
          ? 'are left as they are, because maintenance is on'
          : 'will be taken down first';
      shutdown.begin(`services ${services}`, now);
      return;
    }
    shutdown.hurry('the daemon received a second request to shut down', supervision, keepsServices);
  }
}
