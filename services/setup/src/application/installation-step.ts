// `koi-setup installation-step REQUEST`: one question or step about the packages and paths in the key `same`.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Config } from '@koi/lib/config/config';
import { lastingDirectory } from '@koi/lib/config/lasting-directory';
import {
  CopyOrder,
  InstallationRequest,
  type Scopes,
} from '@koi/lib/installation/installation-request';
import {
  copiedDirectoriesOf,
  type Scope,
  scopeOf,
  withoutDifferences,
} from '@koi/lib/installation/scope';
import { scopeWithSuppliers } from '@koi/lib/installation/suppliers';
import { surveyInstallation } from '@koi/lib/installation/survey';
import { agentFoldersOf } from '@koi/lib/settings/agent-folders';
import { readServiceFile, SERVICE_FILE } from '@koi/lib/settings/service-file';
import { Failure, misused, refused } from '@koi/lib/terminal/command-failure';
import { configFailure, readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import { outlastTerminal, type Run } from '@koi/lib/terminal/terminal';
import { serviceEntries } from '../own-host/service-entries.ts';
import { packageSetsHere } from './package-closure.ts';
import { packParcel } from './parcel-packing.ts';
import { takeParcel } from './parcel-taking.ts';

/** A tree that is too large or unreadable must not hide the other services. Its survey refuses it later. */
function widened(scope: Scope): Scope {
  try {
    return scopeWithSuppliers(scope);
  } catch {
    return scope;
  }
}

/** Throws for a mistake in any service's file: that service may copy a directory which must be left alone. */
async function scopesHere({ runner: { servicesDirectory, differs } }: Config): Promise<Scopes> {
  const entries = existsSync(servicesDirectory) ? serviceEntries(servicesDirectory) : [];
  const services = await Promise.all(
    entries
      .map(({ name, path }) => ({ name, file: join(servicesDirectory, path, SERVICE_FILE) }))
      .filter(({ file }) => existsSync(file))
      .map(({ name, file }) =>
        readServiceFile(file, agentFoldersOf(servicesDirectory)).then(
          (settings) => ({ name, settings }),
          (error) => Promise.reject(configFailure(file, error)),
        ),
      ),
  );
  const copied = services.flatMap(({ settings }) => copiedDirectoriesOf(settings));
  return services.flatMap(({ name, settings: { same } }) =>
    same === undefined
      ? []
      : { service: name, scope: widened(scopeOf(name, same, differs, copied)) },
  );
}

/** Carries out the request on this host. Returns the lines to print. */
async function serve(config: Config, request: InstallationRequest): Promise<readonly string[]> {
  const ownScope = (service: string, scope: Scope) =>
    withoutDifferences(service, scope, config.runner.differs);
  switch (request.kind) {
    case 'scopes':
      return [JSON.stringify(await scopesHere(config))];
    case 'survey': {
      const { manifest } = surveyInstallation(ownScope(request.service, request.scope));
      return [JSON.stringify(Buffer.from(manifest).toString('base64'))];
    }
    case 'pack':
      await packParcel(
        parseMessage(CopyOrder, await text(process.stdin), 'the order'),
        process.stdout,
      );
      return [];
    case 'take':
      outlastTerminal();
      return await takeParcel(process.stdin, {
        directory: lastingDirectory(config, 'former'),
        ownScope,
      });
    case 'packages':
      return [JSON.stringify(packageSetsHere(request.servers, request.applications))];
  }
}

export const run: Run = async (session, [json = '']) => {
  const request = parseMessage(InstallationRequest, json, 'the request', misused);
  // A tree that is too large, a file that cannot be read and a full disk are no faults of koi.
  const lines = await serve(await readConfig(session), request).catch((error) =>
    Promise.reject(
      error instanceof Failure || error instanceof TypeError ? error : refused(messageOf(error)),
    ),
  );
  for (const line of lines) session.terminal.out(`${line}\n`);
};
