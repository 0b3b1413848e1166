// `koi-setup installation-step REQUEST`: one question or step about the packages and paths in the key `same`.
import { text } from 'node:stream/consumers';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Config } from '@koi/lib/config/config';
import { lastingDirectory } from '@koi/lib/config/lasting-directory';
import { InstallationRequest, type Scopes } from '@koi/lib/installation/installation-request';
import { managedPaths } from '@koi/lib/installation/managed-paths';
import { decodeManifest, encodeManifest } from '@koi/lib/installation/manifest';
import {
  type Narrowing,
  type Scope,
  scopeOf,
  withoutDifferences,
  withoutManaged,
} from '@koi/lib/installation/scope';
import { scopeWithSuppliers } from '@koi/lib/installation/suppliers';
import { surveyTree } from '@koi/lib/installation/survey';
import { type FoundFile, walkTree } from '@koi/lib/installation/tree-walk';
import { findUnitFiles } from '@koi/lib/installation/unit-files';
import { withUnitFiles } from '@koi/lib/installation/unit-scope';
import { Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import { outlastTerminal, type Run } from '@koi/lib/terminal/terminal';
import { headerOf } from '../own-host/user-files.ts';
import { receiveFiles, sendFiles } from './copy-steps.ts';
import { servicesHere } from './own-services.ts';
import { packageSetsHere } from './package-closure.ts';
import { locate } from './path-location.ts';

/**
 * Adds the packages that supply a scope's files. If the tree is too large or unreadable, they are left out, so that the
 * other services are still listed. The survey of that tree reports the error later.
 */
function withSuppliers(named: Scope, narrow: Narrowing): Scope {
  try {
    return scopeWithSuppliers(named, narrow);
  } catch {
    return narrow(named);
  }
}

function isBinary({ place, stats }: FoundFile): boolean {
  return stats.isFile() && headerOf(place).startsWith('\x7fELF');
}

/** Carries out the request on this host. Returns the lines to print. */
async function serve(config: Config, request: InstallationRequest): Promise<readonly string[]> {
  const { servicesDirectory, differs } = config.runner;
  const services = await servicesHere(servicesDirectory);
  const managed = await managedPaths(services);
  const ownScope = (service: string, scope: Scope) =>
    withoutManaged(withoutDifferences(service, scope, differs), managed);
  switch (request.kind) {
    case 'scopes': {
      const scopes: Scopes = services.flatMap(({ name, same }) => {
        if (same === undefined) return [];
        const { files } = findUnitFiles(same.units ?? []);
        const named = withUnitFiles(scopeOf(name, same, []), files);
        return { service: name, scope: withSuppliers(named, (scope) => ownScope(name, scope)) };
      });
      return [JSON.stringify(scopes)];
    }
    case 'locate':
      return [JSON.stringify(locate(request.path))];
    case 'survey': {
      const tree = walkTree(ownScope(request.service, request.scope), request.redirected);
      const manifest = {
        ...decodeManifest(surveyTree(tree).manifest),
        ignored: [...tree.ignored],
        processor: process.arch,
        binaries: tree.files.filter(isBinary).map(({ path }) => path),
      };
      return [JSON.stringify(encodeManifest(manifest).toString('base64'))];
    }
    case 'send':
      sendFiles(await text(process.stdin));
      return [];
    case 'receive':
      outlastTerminal();
      return receiveFiles(lastingDirectory(config, 'former'), ownScope);
    case 'packages':
      return [JSON.stringify(packageSetsHere(request.servers, request.applications))];
  }
}

export const run: Run = async (session, [json = '']) => {
  const request = parseMessage(InstallationRequest, json, 'the request', misused);
  // A tree that is too large, a file that cannot be read and a full disk are not bugs in koi.
  const lines = await serve(await readConfig(session), request).catch((error) =>
    Promise.reject(
      error instanceof Failure || error instanceof TypeError ? error : refused(messageOf(error)),
    ),
  );
  for (const line of lines) session.terminal.out(`${line}\n`);
};
