// Tests that a check which ends READY is no false alarm: the takeover really loses writes, fails or refuses clients.
import { signalProcess } from '../../daemons/cluster/host-processes.ts';
import { hosts, network, test } from './networked-test.ts';
import { ask, infoOf } from './redis-files.ts';
import { RedisTrial } from './redis-trial.ts';

/** Both hosts are in sync, and have the key `deed`. */
async function begin(trial: RedisTrial): Promise<void> {
  await trial.beginBoth();
  await trial.until('a takes a write', () => ask(network, 'a', 'set', 'deed', '1') === 'OK');
  await trial.untilSeen('b has it', () => ask(network, 'b', 'get', 'deed') === '1');
}

test('has-all-writes: a failover loses a key that a script has kept from the replica', async (t) => {
  const trial = new RedisTrial(t);
  await begin(trial);
  ask(network, 'a', 'eval', "redis.set_repl(redis.REPL_NONE) redis.call('set', 'own', 1)", '0');
  t.is(ask(network, 'a', 'keys', 'own'), 'own');
  await trial.untilCheck('b', 'has-all-writes', 'failed');
  trial.kill('a');
  trial.mustPromote('b');
  t.is(ask(network, 'b', 'keys', '*'), 'deed');
});

test('applies-writes: a failover loses the writes that a paused replica has received', async (t) => {
  const trial = new RedisTrial(t);
  await begin(trial);
  ask(network, 'b', 'client', 'pause', '300000', 'write');
  t.is(ask(network, 'a', 'set', 'deed', '2'), 'OK');
  await trial.untilCheck('b', 'applies-writes', 'failed');
  trial.kill('a');
  await trial.untilSeen(
    'b has noticed that',
    () => infoOf(network, 'b', 'master_link_status') === 'down',
  );
  trial.mustPromote('b');
  t.is(ask(network, 'b', 'get', 'deed'), '1');
});

test('replicas-keep-up: a failover loses a write that was acknowledged seconds before', async (t) => {
  const trial = new RedisTrial(t);
  await begin(trial);
  t.teardown(network.throttle('a', '500kbit'));
  // The link needs more than five minutes for this.
  ask(network, 'a', 'eval', "redis.call('set', 'bulk', string.rep('x', 2e7))", '0');
  t.is(ask(network, 'a', 'set', 'deed', '2'), 'OK');
  await trial.untilCheck('a', 'replicas-keep-up', 'failed');
  trial.kill('a');
  trial.mustPromote('b');
  t.is(ask(network, 'b', 'get', 'deed'), '1');
});

test('has-spare-replica: the next master refuses writes', async (t) => {
  const trial = new RedisTrial(t);
  for (const host of hosts) trial.enter(host, [], { 'min-replicas-to-write': '1' });
  await begin(trial);
  await trial.untilCheck('a', 'has-spare-replica', 'failed');
  trial.kill('a');
  trial.mustPromote('b');
  t.regex(ask(network, 'b', 'set', 'deed', '2'), /^NOREPLICAS/);
});

test('has-rights: a replica on which koi may not use REPLICAOF is not promoted', async (t) => {
  const trial = new RedisTrial(t);
  await begin(trial);
  t.is(ask(network, 'b', 'acl', 'setuser', 'default', '-replicaof'), 'OK');
  await trial.untilCheck('b', 'has-rights', 'failed');
  trial.kill('a');
  const { code, said } = trial.promote('b');
  t.not(code, 0);
  t.regex(said, /NOPERM.*replicaof/);
  t.regex(ask(network, 'b', 'set', 'deed', '2'), /^READONLY/);
});

test('has-rights: a replica on which koi may not use ACL is judged by the commands of a takeover', async (t) => {
  const trial = new RedisTrial(t);
  await begin(trial);
  t.is(ask(network, 'b', 'acl', 'setuser', 'default', '-acl|dryrun', '-replicaof'), 'OK');
  t.regex(await trial.untilCheck('b', 'has-rights', 'failed'), /replicaof/);
  t.is(ask(network, 'b', 'acl', 'setuser', 'default', '-acl', '+replicaof'), 'OK');
  await trial.untilCheck('b', 'has-rights', 'passed');
  t.is(infoOf(network, 'b', 'master_link_status'), 'up');
  trial.kill('a');
  trial.mustPromote('b');
  t.is(ask(network, 'b', 'set', 'deed', '2'), 'OK');
});

test("serves-same-clients: a user's category counts by the commands that it has", async (t) => {
  const trial = new RedisTrial(t);
  await begin(trial);
  ask(network, 'b', 'acl', 'setuser', 'web', 'on', '>web', '(~cart:* +@hash)');
  ask(network, 'a', 'acl', 'setuser', 'web', 'on', '>web', '(~cart:* +get +hget)');
  t.regex(await trial.untilCheck('b', 'serves-same-clients', 'failed'), /web has the rules/);
  ask(network, 'b', 'acl', 'setuser', 'web', 'clearselectors', '(~cart:* +@read)');
  await trial.untilCheck('b', 'serves-same-clients', 'passed');
});

test('settings-in-force: the next master refuses writes by a setting that koi cannot put back', async (t) => {
  const trial = new RedisTrial(t);
  await begin(trial);
  t.is(ask(network, 'b', 'config', 'set', 'min-replicas-to-write', '5'), 'OK');
  t.is(ask(network, 'b', 'acl', 'setuser', 'default', '-config|set'), 'OK');
  t.regex(await trial.untilCheck('b', 'settings-in-force', 'failed'), /min-replicas-to-write/);
  trial.kill('a');
  trial.mustPromote('b');
  t.regex(ask(network, 'b', 'set', 'deed', '2'), /^NOREPLICAS/);
});

test('saves: a replica that cannot save takes no writes after a failover', async (t) => {
  const trial = new RedisTrial(t);
  trial.files.configure('b', 'appendonly no');
  await begin(trial);
  trial.files.lock('b');
  await trial.untilSeen('b tries to save', () => !ask(network, 'b', 'bgsave').startsWith('ERR'));
  await trial.untilCheck('b', 'saves', 'failed');
  trial.kill('a');
  // koi would not choose this host. By hand it does no better.
  t.is(ask(network, 'b', 'replicaof', 'no', 'one'), 'OK');
  t.regex(ask(network, 'b', 'set', 'deed', '2'), /^MISCONF/);
});

test('agent: a replica whose agent cannot start is not promoted', async (t) => {
  const trial = new RedisTrial(t);
  await begin(trial);
  const broken = { NODE_OPTIONS: '--no-such-option' };
  signalProcess(trial.agentOf('b'), 'SIGKILL');
  trial.run('b', 'status', broken);
  t.regex(trial.told('b', 'health') ?? '', /^check agent failed /);
  trial.kill('a');
  t.not(trial.promote('b', broken).code, 0);
  t.regex(ask(network, 'b', 'set', 'deed', '2'), /^READONLY/);
});

test('accepts-clients and logs-in-to-peers: the next master has another password, and refuses clients', async (t) => {
  const trial = new RedisTrial(t);
  await begin(trial);
  t.is(ask(network, 'b', 'acl', 'setuser', 'default', 'resetpass', '>another'), 'OK');
  await trial.untilCheck('b', 'accepts-clients', 'failed');
  await trial.untilCheck('a', 'logs-in-to-peers', 'failed');
  trial.kill('a');
  trial.mustPromote('b');
  t.regex(ask(network, 'b', 'set', 'deed', '2'), /^NOAUTH/);
});
