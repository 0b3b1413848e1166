// Tests which services an adoption stops and starts.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import test from 'ava';
import { type Order, orderWords } from '../own-host/admin-orders.ts';
import { adoptData, adoptionSteps } from './adoption-steps.ts';
import { groupWith } from './database-group.ts';
import type { UpgradeHosts } from './upgrade-hosts.ts';

const runnersWith = (name: string) => [{ name: 'a', services: [{ name }] }];

const CLUSTER = create(ClusterSchema, {
  runners: runnersWith('db'),
  groups: [{ name: 'wiki', runners: runnersWith('wiki-db') }],
});

async function stopsAndStartsFor(service: string): Promise<readonly string[]> {
  const lines: string[] = [];
  const hosts = {
    order: async (order: Order) => void lines.push(orderWords(order).join(' ')),
    request: async () => ({ notes: [] }),
  } as unknown as UpgradeHosts;
  const database = { service, names: ['a'], group: groupWith(service, CLUSTER) };
  const upgrade = { primary: 'a', moves: { a: Object({}) }, version: 18 };
  for (const step of adoptionSteps(database, upgrade, '7001'))
    if (step.kind === 'stop-services' || step.kind === 'adopt') await adoptData(hosts, step);
  return lines.filter((line) => / (stop|start) /.test(line));
}

test('an adoption leaves the services of other groups alone', async (t) => {
  t.deepEqual(await stopsAndStartsFor('db'), [
    'koi-admin stop a --ungrouped --force',
    'koi-admin start a --ungrouped',
  ]);
  t.deepEqual(await stopsAndStartsFor('wiki-db'), [
    'koi-admin stop a --force --group wiki',
    'koi-admin start a --group wiki',
  ]);
});
