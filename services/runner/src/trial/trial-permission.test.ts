// Tests what `koi-admin try` says if koi-runner is too slow to answer.
import { once } from 'node:events';
import { LocalService } from '@koi/gen/koi/local/v1/local_service_pb';
import { Connection } from '@koi/lib/rpc/client-connection';
import type { CallContext } from '@koi/lib/server/caller';
import { createServer, listen } from '@koi/lib/server/server';
import test from 'ava';
import { fetchRunnerStanding, TrialRefusal } from './trial-permission.ts';

test('a silent koi-runner is a refusal with a remedy, and no internal fault', async (t) => {
  const server = createServer();
  const silent = async (_: unknown, { signal }: CallContext) => {
    await once(signal, 'abort');
    return {};
  };
  server.add(LocalService, { getLocal: silent, reload: silent });
  const listener = await listen(server, '127.0.0.1:0');
  t.teardown(() => listener.stop(0));
  const options = { within: 30_000, signal: AbortSignal.timeout(30_000) };
  const connection = await Connection.dial(listener.address, options);
  await t.throwsAsync(fetchRunnerStanding(connection, undefined, 300), {
    instanceOf: TrialRefusal,
    message: /is not responding on this host: .*timeout\ncheck the host's load/,
  });
});
