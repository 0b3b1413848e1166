// `koi-admin watch`: shows the cluster live, on the whole screen of a terminal, otherwise as a line for each change.
// The electors send the changes; nothing is polled.
import { WatchClusterResponseSchema } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { printPage } from '@koi/lib/terminal/answer';
import type { Run } from '@koi/lib/terminal/terminal';
import { clusterStream, watchReconnecting } from '../electors/reconnecting-stream.ts';
import { print, printNotice } from '../render/print.ts';
import { watchScreen } from './watch-screen.ts';
import { followCluster } from './watch-updates.ts';

/** Shows the cluster live until `q`, Ctrl-C or SIGTERM: as JSON, on the whole screen, or as a line for each change. */
export const run: Run = async (session) => {
  const { terminal, options } = session;
  const stop = new AbortController();
  terminal.onInterrupt(() => stop.abort());
  if (options.output === 'json') {
    const watching = { onNotice: (text: string) => printNotice(session, text) };
    for await (const state of watchReconnecting(session, clusterStream, stop.signal, watching)) {
      print(session, WatchClusterResponseSchema, state, [], 0);
    }
  } else if (terminal.screen !== undefined) await watchScreen(session, terminal.screen, stop);
  else await followCluster(session, stop.signal, ({ history }) => printPage(session, history));
};
