// The thread of direct-call.ts. It watches each agent that it has called, and notes its requests for a status.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { appendFileSync, closeSync, existsSync, openSync } from 'node:fs';
import { parentPort } from 'node:worker_threads';
import { asError } from '@koi/lib/base/caught-error';
import { MISSING, unless } from '@koi/lib/base/files';
import { askForStatus } from '../../../services/runner/src/io/reports/report-directory.ts';
import { needsNoScript } from '../../../services/runner/src/io/resident/agent-call.ts';
import { callForScript } from '../../../services/runner/src/io/resident/script-call.ts';
import { ResidentAgents } from '../../../services/runner/src/io/script/resident-agents.ts';
import type { DirectCall, DirectRequest } from './direct-call.ts';

/** Each service is named by its KOI_TELL. The test's own thread may remove its folder at any moment. */
const logs = new Map<string, string>();
const agents = new ResidentAgents(
  { directoryOf: (tell) => tell },
  {
    onAsk(tell) {
      if (existsSync(tell)) unless(MISSING, () => askForStatus(tell));
    },
    say(tell, text) {
      const log = logs.get(tell);
      if (log !== undefined && existsSync(log))
        unless(MISSING, () => appendFileSync(log, `${text}\n`));
    },
  },
);

async function call({ action, variables, enter, log, limit }: DirectCall) {
  const tell = variables['KOI_TELL'] ?? '';
  logs.set(tell, log);
  const connection = agents.connect(tell);
  if (connection === undefined || !needsNoScript(connection, action, variables)) return undefined;
  const end = await callForScript(connection, {
    action,
    variables,
    signal: AbortSignal.timeout(limit),
    say: (text) => appendFileSync(log, `${text}\n`),
    async runAsRoot(file, parameters) {
      const [command = '', ...words] = [...enter, file, ...parameters];
      const output = openSync(log, 'a');
      const step = spawn(command, words, { env: variables, stdio: ['ignore', output, output] });
      closeSync(output);
      const [code] = await once(step, 'exit');
      return code === 0;
    },
  });
  if (end.kind === 'cancelled') throw new Error(`${action} has not ended within ${limit} ms`);
  return end.kind === 'answered' ? end.code : undefined;
}

parentPort?.on('message', async ({ port, done, ...request }: DirectRequest) => {
  port.postMessage(await call(request).catch(asError));
  Atomics.store(done, 0, 1);
  Atomics.notify(done, 0);
});
