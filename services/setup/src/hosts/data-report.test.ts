// Tests the sentences about the hosts' data.
import { create } from '@bufbuild/protobuf';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import test from 'ava';
import { describeData } from './data-report.ts';

test('data are told as the difference to the host with the most, with a unit if that is known', (t) => {
  for (const [agent, data, amount] of [
    ['postgresql', '19.218185840', 'as much data as a'],
    ['postgresql', '19.218180000', '5,840 bytes of WAL less than a'],
    ['mariadb', '19.218185837', '3 transactions less than a'],
    ['postgresql', '18.918185840', 'data from an earlier primary than a'],
    ['redis', '19.0', 'less data than a (position 19.0, compared with 19.218185840)'],
  ] as const) {
    const runners = Object.entries({ a: '19.218185840', b: data }).map(([name, own]) => ({
      name,
      services: [{ name: 'db', data: own }],
    }));
    t.deepEqual(describeData(create(ClusterSchema, { runners }), new Map([['db', agent]])), [
      'db on a had the most data that koi knows of when it last reported, 0 s ago',
      `db on b had ${amount} when it last reported, 0 s ago`,
    ]);
  }
});
