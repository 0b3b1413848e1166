// A program that makes Node processes collect their garbage, and prints the bytes of their heaps as a JSON array.
// Its arguments are their ids. It must run in their network namespace, where their inspectors share one port in turn.
import { once } from 'node:events';
import { until } from '@koi/lib/base/until.fixture';

async function findInspector(): Promise<string | undefined> {
  const answer = await fetch('http://127.0.0.1:9229/json').catch(() => undefined);
  const targets = (await answer?.json()) as { webSocketDebuggerUrl: string }[] | undefined;
  return targets?.[0]?.webSocketDebuggerUrl;
}

async function call(socket: WebSocket, method: string, params = {}) {
  socket.send(JSON.stringify({ id: 1, method, params }));
  const [{ data }] = await once(socket, 'message');
  const { result, error } = JSON.parse(data);
  if (error !== undefined) throw new Error(`${method} failed: ${error.message}`);
  return result;
}

async function collectGarbage(id: number): Promise<number> {
  process.kill(id, 'SIGUSR1');
  const socket = new WebSocket(
    await until(findInspector, { what: `the inspector of ${id} listens` }),
  );
  await once(socket, 'open');
  await call(socket, 'HeapProfiler.collectGarbage');
  const { usedSize } = await call(socket, 'Runtime.getHeapUsage');
  const expression = "void setTimeout(process.getBuiltinModule('inspector').close, 100)";
  await call(socket, 'Runtime.evaluate', { expression });
  socket.close();
  await until(async () => (await findInspector()) === undefined, { every: 150 });
  return usedSize;
}

const heaps: number[] = [];
for (const id of process.argv.slice(2)) heaps.push(await collectGarbage(Number(id)));
console.log(JSON.stringify(heaps));
