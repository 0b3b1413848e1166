// Has every elector send a test message, since any of them may have to send a real one.
import { messageOf } from '@koi/lib/base/caught-error';
import { KoiError } from '@koi/lib/rpc/errors';
import type { CallContext } from '@koi/lib/server/caller';
import { callAuthorOf, RELAYED_KEY } from './call-author.ts';
import type { AdminServiceOptions, TestResult } from './leader-call.ts';

const FAILURES: Readonly<Record<string, string>> = {
  LEADER_UNREACHABLE: 'its koi-elector cannot be reached',
  OUTCOME_UNKNOWN: 'its koi-elector did not respond',
};

/**
 * Has every elector send a test notification, and returns the result for each elector and receiver. A relayed call
 * tests only this elector.
 */
export async function testNotifications(options: AdminServiceOptions, context: CallContext) {
  const { self, electors, relay, testReceivers } = options;
  const orderedBy = callAuthorOf(context, options);
  const { metadata, signal } = context;
  const failed = (elector: string, failure: string) => [
    { elector, setting: 'notify', failure, answer: '' },
  ];
  const resultsOf = async (elector: string): Promise<readonly TestResult[]> => {
    if (elector === self.name) {
      const own = (await testReceivers?.()) ?? [];
      return own.length > 0 ? own : failed(elector, 'it is not set in koi.yaml there');
    }
    const call = { leader: elector, orderedBy, signal };
    return await relay.call<{ results: TestResult[] }>(call, 'testNotifications', {}, 'test').then(
      ({ results }) => results,
      (error) =>
        failed(elector, (error instanceof KoiError && FAILURES[error.reason]) || messageOf(error)),
    );
  };
  const asked = metadata.has(RELAYED_KEY) ? [self.name] : electors;
  return { results: (await Promise.all(asked.map(resultsOf))).flat() };
}
