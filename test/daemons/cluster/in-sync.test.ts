// Tests the wait for the in-sync set on the views that follow a switchover from a to b.
import { create } from '@bufbuild/protobuf';
import { durationFromMs } from '@bufbuild/protobuf/wkt';
import { ClusterSchema } from '@koi/gen/koi/cluster/v1/cluster_pb';
import test from 'ava';
import { stayInSync } from './in-sync.ts';

/** Hosts are letters. */
type View = readonly [number: number, members: string, replicas: string, reportAge: number];

/** The index of the view that ends the wait, or -1. */
function endOfWait(...views: readonly View[]): number {
  const clusters = views.map(([number, members, replicas, reportAge]) => {
    const services = [{ name: 'db', replication: { replicas: [...replicas] } }];
    return create(ClusterSchema, {
      master: 'b',
      runners: [{ name: 'b', promoted: true, reportAge: durationFromMs(reportAge), services }],
      replicated: [{ service: 'db', number: BigInt(number), inSync: [...members] }],
    });
  });
  return clusters.findIndex(stayInSync(['a', 'b', 'c']));
}

test('the wait ends with the second report of the master', (t) => {
  t.is(endOfWait([7, 'bca', 'ca', 100], [7, 'bca', 'ca', 150], [7, 'bca', 'ca', 10]), 2);
});

test('a member that the master does not report is not in sync', (t) => {
  t.is(endOfWait([7, 'bca', 'c', 100], [7, 'bca', 'c', 10]), -1);
});

test('a member that is removed just as it is back has to join again', (t) => {
  const removed: readonly View[] = [
    [8, 'bca', 'c', 200],
    [8, 'bca', 'ca', 5],
    [9, 'bc', 'ca', 30],
    [9, 'bc', 'ca', 20],
  ];
  t.is(endOfWait(...removed, [11, 'bca', 'ca', 15], [11, 'bca', 'ca', 10]), 5);
});

test('the two reports must have met the same set', (t) => {
  t.is(endOfWait([8, 'bca', 'ca', 100], [9, 'bca', 'ca', 10]), -1);
});
