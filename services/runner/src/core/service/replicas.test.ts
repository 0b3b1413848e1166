// What services that replicate their data have reported, and for how long that holds.
import test from 'ava';
import { Replicas } from './replicas.ts';

const DATABASE = { name: 'database', data: '4.9' };

/** A script of the service runs to its end. */
function runs(
  replicas: Replicas,
  action: 'status' | 'promote' | 'demote',
  reported: Parameters<Replicas['ended']>[1],
): void {
  const orders = { inSync: [], environment: { epoch: 4 } };
  replicas.begins({ name: 'database', promoted: false }, action, orders);
  replicas.ended('database', reported);
}

test('a loss is accepted only as long as the status says so', (t) => {
  const replicas = new Replicas();
  runs(replicas, 'status', { acceptsLoss: true });
  t.true(replicas.reportOf(DATABASE)?.acceptsLoss);
  runs(replicas, 'status', undefined);
  t.false(replicas.reportOf(DATABASE)?.acceptsLoss);
});

test('a service that replicates nothing answers the request to seal without a position', (t) => {
  const replicas = new Replicas();
  runs(replicas, 'status', undefined);
  replicas.ask(7, []);
  t.like(replicas.reportOf(DATABASE), { sealed: 0, position: '' });
  runs(replicas, 'status', undefined);
  t.like(replicas.reportOf(DATABASE), { sealed: 7, position: '' });
});

test('a service whose first status began before the request to seal is asked again', (t) => {
  const replicas = new Replicas();
  const service = { ...DATABASE, promoted: false };
  const orders = { inSync: [], environment: { epoch: 4 } };
  replicas.begins(service, 'status', orders);
  replicas.ask(7, []);
  replicas.ended('database', {});
  t.true(replicas.owesSeal(service));
  runs(replicas, 'status', { position: '4.9' });
  t.false(replicas.owesSeal(service));
  t.like(replicas.reportOf(DATABASE), { sealed: 7, position: '4.9' });
});

test('a shutdown in order is reported until the service says something else', (t) => {
  const replicas = new Replicas();
  runs(replicas, 'demote', { position: '4.9' });
  runs(replicas, 'status', undefined);
  t.like(replicas.reportOf(DATABASE), { ended: 4, position: '4.9' });
});

test('a former primary that has followed a later master answers a request to seal like any standby', (t) => {
  const replicas = new Replicas();
  runs(replicas, 'demote', { position: '4.9' });
  const orders = { inSync: [], environment: { epoch: 4, masterEpoch: 5 } };
  replicas.begins({ name: 'database', promoted: false }, 'status', orders);
  replicas.ended('database', { durable: '5.12' });
  replicas.ask(7, []);
  runs(replicas, 'status', {});
  t.like(replicas.reportOf(DATABASE), { sealed: 7, ended: 0, position: '' });
});

test("S6: a promotion outdates a primary's report, but not a seal", (t) => {
  const commitsAfter = (position: string) => {
    const replicas = new Replicas();
    runs(replicas, 'status', { commits: 'strict', position });
    runs(replicas, 'promote', undefined);
    return replicas.reportOf(DATABASE)?.commits;
  };
  t.is(commitsAfter(''), undefined);
  t.is(commitsAfter('4.9'), 'strict');
});

test('D9: a durable position has the epoch of the master at the start of its status', (t) => {
  const epochOf = (promoted: boolean, masterEpoch?: number) => {
    const replicas = new Replicas();
    const orders = { inSync: [], environment: { epoch: 4, masterEpoch } };
    replicas.begins({ name: 'database', promoted }, 'status', orders);
    replicas.ended('database', { durable: '4.7' });
    return replicas.reportOf(DATABASE)?.durableEpoch;
  };
  t.deepEqual([epochOf(true), epochOf(false, 6), epochOf(false)], [4, 6, undefined]);
});

test('the durable position is that of the last status, whatever the leader has asked', (t) => {
  const replicas = new Replicas();
  runs(replicas, 'status', { durable: '4.7' });
  replicas.ask(7, []);
  t.like(replicas.reportOf(DATABASE), { durable: '4.7', sealed: 0, position: '' });
  runs(replicas, 'demote', { position: '4.9', durable: '4.8' });
  t.like(replicas.reportOf(DATABASE), { durable: '4.7', position: '4.9' });
  runs(replicas, 'status', undefined);
  t.is(replicas.reportOf(DATABASE)?.durable, undefined);
});

test('D15: after maintenance, only a status that begins later reports a durable position', (t) => {
  const replicas = new Replicas();
  const service = { name: 'database', promoted: true, status: { due: false } };
  const begin = () => replicas.begins(service, 'status', { inSync: [], environment: { epoch: 4 } });
  const told = { durable: '4.7', incarnation: 'first' };
  runs(replicas, 'status', told);
  begin();
  replicas.withdrawDurable([service]);
  t.like(replicas.reportOf(DATABASE), { durable: undefined, incarnation: 'first' });
  t.true(service.status.due);
  replicas.ended('database', told);
  t.is(replicas.reportOf(DATABASE)?.durable, undefined);
  begin();
  replicas.ended('database', told);
  t.like(replicas.reportOf(DATABASE), { durable: '4.7', durableEpoch: 4 });
});

test('D15: the process that was found after maintenance is reported until the service follows', (t) => {
  const after = (...statuses: Parameters<Replicas['ended']>[1][]) => {
    const replicas = new Replicas();
    replicas.withdrawDurable([{ name: 'database', status: { due: false } }]);
    for (const status of statuses) runs(replicas, 'status', status);
    return replicas.reportOf(DATABASE)?.incarnation;
  };
  const [first, second] = [{ incarnation: 'first' }, { incarnation: 'second' }];
  t.is(after(first, undefined, second), 'first');
  t.is(after(first, { ...second, durable: '4.7' }), 'second');
  t.is(after(undefined, first, second), 'second');
});

test('D10: a read replica that says nothing stays one, until its status says something else', (t) => {
  const replicas = new Replicas();
  const states = [{ readReplica: 'serving' } as const, undefined, { durable: '4.9' }].map(
    (told) => {
      runs(replicas, 'status', told);
      return replicas.reportOf(DATABASE)?.readReplica;
    },
  );
  t.deepEqual(states, ['serving', 'unready', undefined]);
});

test('D3: a status that the previous process has started answers no request to seal', (t) => {
  const replicas = new Replicas();
  replicas.ask(7, []);
  replicas.ended('database', { position: '4.9' });
  t.like(replicas.reportOf(DATABASE), { sealed: 0, position: '' });
  runs(replicas, 'status', { position: '4.9' });
  t.like(replicas.reportOf(DATABASE), { sealed: 7, position: '4.9' });
});
