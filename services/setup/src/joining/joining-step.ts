// `koi-setup add-host-step REQUEST`: prepares this host's packages and databases before it joins a cluster.
import { JoiningRequest } from '@koi/lib/services/joining-request';
import { misused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import { parseMessage } from '@koi/lib/terminal/json-message';
import { outlastTerminal, type Run } from '@koi/lib/terminal/terminal';
import { createCluster, stopCluster } from '../adding/debian-clusters.ts';
import { installMasterPackages } from './master-packages.ts';
import { findEmptyRivals, findOwnData, moveAway, refusalOf } from './unwanted-data.ts';

export const run: Run = async (session, [json = '']) => {
  const request = parseMessage(JoiningRequest, json, 'the request', misused);
  // Continue if the terminal closes: an interrupted package manager leaves more work than one that finishes.
  outlastTerminal();
  const { name, runner } = await readConfig(session);
  const ownData = () => findOwnData(runner.servicesDirectory, request.databases);
  const before = await ownData();
  if (before.length > 0) throw refusalOf(name, request.master, before);
  const say = (text: string) => session.terminal.out(`${text}\n`);
  for (const cluster of request.clusters ?? []) {
    for (const { key } of await findEmptyRivals(runner.servicesDirectory, cluster)) {
      await stopCluster(key);
      say(`stopped the empty cluster ${key}, which was in the way`);
    }
    createCluster(cluster.key, cluster.port);
  }
  if (request.packages.length === 0) return;
  for (const warning of await installMasterPackages(request.packages)) say(warning);
  // The host had no data a moment ago, so the installation has just created these.
  for (const data of await ownData()) {
    const note = await moveAway(data);
    if (note === undefined) throw refusalOf(name, request.master, [data]);
    say(note);
  }
};
