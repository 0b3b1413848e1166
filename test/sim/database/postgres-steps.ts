// Performs the steps that only PostgreSQL has. The others are those of every simulated server.
import type { Invocation } from '../../../services/agent/src/core/facts/invocation.ts';
import type { PostgresStep } from '../../../services/agent/src/postgresql/core/situation.ts';
import { type Result, ServerSteps } from './server-steps.ts';
import type { SimServer } from './sim-server.ts';
import type { Work } from './timed-work.ts';

export class PostgresSteps extends ServerSteps<SimServer, PostgresStep> {
  protected *take(step: PostgresStep, invocation: Invocation): Work<Result> {
    switch (step.kind) {
      case 'use-archive':
        this.server.archive = 'used';
        return {};
      case 'leave-archive':
        this.server.archive = 'unused';
        return {};
      default:
        return yield* this.takeCommon(step, invocation);
    }
  }
}
