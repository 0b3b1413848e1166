// `koi-admin test-notify`: has every elector send a test message, and prints what the receivers have answered.
import {
  type NotificationResult,
  TestNotificationsResponseSchema,
} from '@koi/gen/koi/admin/v1/admin_service_pb';
import type { Duration } from '@koi/lib/base/time';
import { EXIT } from '@koi/lib/terminal/command-failure';
import { type Row, span, table } from '@koi/lib/terminal/page';
import type { Run } from '@koi/lib/terminal/terminal';
import { askElector } from '../electors/ask-elector.ts';
import { print } from '../render/print.ts';

/** How long to wait for the results by default. An elector waits 10 s for a receiver. */
const TEST_MAX: Duration = 15_000;

/** Has every elector send a test notification, and prints the results. Returns exit code 1 if a delivery has failed. */
export const run: Run = async (session) => {
  const { timeout = TEST_MAX } = session.options;
  const patient = { ...session, options: { ...session.options, timeout } };
  const response = await askElector(patient, 'testNotifications', {});
  print(session, TestNotificationsResponseSchema, response, [
    table(response.results.map(resultRow)),
  ]);
  return response.results.every(({ failure }) => failure === '') ? EXIT.DONE : EXIT.REFUSED;
};

function resultRow({ elector, setting, failure, answer }: NotificationResult): Row {
  const result = failure === '' ? span('delivered', 'good') : span(`failed: ${failure}`, 'bad');
  return {
    cells: [span(elector, 'heading'), setting, result],
    below: answer === '' ? [] : answer.split('\n'),
  };
}
