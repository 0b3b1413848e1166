// The cluster that the tests of a file share, since its first copies take longer than most tests. Each test gets it
// settled and with an empty table, whatever the previous one did. After a failed test, the next one gets a new cluster.
import test, { type ExecutionContext } from 'ava';
import {
  HOSTS,
  type Host,
  type ReplicatedTrial,
  type Roles,
  type ServerFiles,
} from './replicated-trial.ts';
import type { Settings } from './trial-service.ts';

type Shareable = ReplicatedTrial<ServerFiles> & { settle(): Promise<Roles> };

/** The cluster of a test: a is the primary, b and c are the standbys. */
export type Settled<Trial> = { readonly trial: Trial } & Readonly<Record<Host, Host>>;

/** Returns the function by which a test gets the cluster. The first such call opens it. */
export function shareTrial<Trial extends Shareable>(open: () => Promise<Trial>) {
  let shared: Trial | undefined;
  test.after.always(() => shared?.close());
  return async (t: ExecutionContext, settings: Settings = {}): Promise<Settled<Trial>> => {
    const trial = shared ?? (await open());
    shared = undefined;
    t.teardown(() => {
      if (t.passed) shared = trial;
      else trial.close();
    });
    for (const host of HOSTS) trial.enter(host, [], settings);
    const [a, b, c] = await trial.settle();
    // Otherwise a test could find what it expects in the output of an earlier one.
    for (const host of HOSTS) trial.forgetOutput(host);
    return { trial, a, b, c };
  };
}
