// `koi-admin failures`: lists the last failures of services.
import type { Failure } from '@koi/gen/koi/cluster/v1/event_pb';
import { type Row, span, table } from '@koi/lib/terminal/page';
import type { Run } from '@koi/lib/terminal/terminal';
import { showAnswer } from '../electors/ask-elector.ts';
import { formatTimeToSecond } from '../render/format.ts';

/** Lists the failures on one runner, or on all. */
export const run: Run = (session, [runner = '']) =>
  showAnswer(session, 'listFailures', { runner }, ({ failures }) => {
    if (failures.length > 0) return [table(failures.map(failureRow))];
    return [
      runner === ''
        ? 'no failures have been recorded'
        : `no failures have been recorded for ${runner}`,
    ];
  });

function failureRow({ failureTime, runner, service, action, text, output }: Failure): Row {
  const time = span(formatTimeToSecond(failureTime), 'quiet');
  return {
    cells: [time, runner, span(service, 'heading'), action, span(text, 'bad')],
    below: output === '' ? [] : output.split('\n'),
  };
}
