// Takes one step of the copy of a configuration for koi-setup, as the database's user.
import { type CopyAnswer, CopyRequest } from '@koi/lib/services/configuration-copy';
import * as v from 'valibot';
import { answerSetup } from '../io/setup-request.ts';
import type { ConfiguredServer } from './configured-server.ts';
import { readTree } from './core/configuration-tree.ts';
import { DISK } from './disk-files.ts';
import { packSource, Source } from './primary-source.ts';
import { compareWith, putInPlace } from './take-source.ts';

type FindServer = (request: CopyRequest) => Promise<ConfiguredServer>;

const OTHER_RELEASE =
  'the hosts run different releases of koi: install the same release on all of them';

/**
 * Performs the requested step: packs this host's files, reloads the server, or compares and installs the primary's
 * files.
 */
async function performCopyStep(
  request: CopyRequest,
  server: ConfiguredServer,
): Promise<v.InferInput<typeof CopyAnswer>> {
  if (request.step === 'pack') return { source: await packSource(server) };
  if (request.step === 'reload')
    return { findings: { notes: [...(await server.reload(readTree(server.roots, DISK)))] } };
  const source = v.safeParse(Source, request.source);
  if (!source.success) throw new Error(OTHER_RELEASE);
  const comparison = await compareWith(source.output, server, request);
  const { findings } = comparison;
  const { obstacles, lacking } = findings;
  const isBarred = obstacles.length > 0 || (request.isNew && lacking.length > 0);
  if (request.step === 'compare' || isBarred) return { findings };
  if (request.expected !== undefined && request.expected !== findings.digest)
    throw new Error('the files have changed since koi showed the differences');
  return { findings, forRoot: [...(await putInPlace(comparison))] };
}

/**
 * Reads one `copy-config` request from koi-setup, performs it on the server that `findServer` returns, and writes the
 * answer.
 */
export function answerCopyRequest(findServer: FindServer): Promise<void> {
  return answerSetup(CopyRequest, async (request) =>
    performCopyStep(request, await findServer(request)),
  );
}
