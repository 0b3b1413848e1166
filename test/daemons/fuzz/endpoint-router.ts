// Connects the simulated daemons with the hostile peers: it feeds the cores, and delivers their messages to
// peers outside the cluster.

import type { Assignment } from '@koi/lib/protocol/report';
import type { Input } from '../../../services/elector/src/core/facts/input.ts';
import type { Message } from '../../../services/elector/src/core/facts/message.ts';
import type { Input as RunnerInput } from '../../../services/runner/src/core/facts/input.ts';
import type { Observer } from '../../sim/cluster/observer.ts';
import type { SimElector } from '../../sim/hosts/sim-elector.ts';
import type { SimRunner } from '../../sim/hosts/sim-runner.ts';
import type { ElectorEndpoint } from './elector-endpoint.ts';
import { isRequest } from './recorded-traffic.ts';

export class EndpointRouter implements Observer {
  readonly endpoints = new Map<string, ElectorEndpoint>();
  /** Feeds the current process of a daemon, by the daemon's name. */
  readonly electors = new Map<string, (input: Input) => void>();
  readonly runners = new Map<string, (input: RunnerInput) => void>();
  onStarted: (elector: SimElector) => void = () => {};

  electorStarted(elector: SimElector, tell: (input: Input) => void): void {
    this.electors.set(elector.name, tell);
    this.onStarted(elector);
  }

  runnerStarted(runner: SimRunner, tell: (input: RunnerInput) => void): void {
    this.runners.set(runner.name, (input) => runner.process?.deliver(() => tell(input)));
  }

  /** Only peers that have connected through an endpoint receive messages here. */
  electorSends(elector: SimElector, to: string, message: Message): void {
    const { body } = message;
    if (isRequest(body) && body.kind !== 'store' && body.kind !== 'stored') return;
    this.endpoints.get(elector.name)?.reply(to, message);
  }

  assigned(elector: SimElector, runner: string, assignment: Assignment): void {
    this.endpoints.get(elector.name)?.assign(runner, assignment);
  }
}
