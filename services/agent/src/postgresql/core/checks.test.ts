// Tests the warnings about what the standbys do not get.
import test from 'ava';
import { type CheckedFacts, lacksFailoverSlots, postgresChecks } from './checks.ts';
import type { Configuration } from './configuration-facts.ts';

function unpassed(settings: Partial<Configuration>, changes: Partial<CheckedFacts> = {}): string {
  const configuration: Configuration = {
    readAt: 0,
    loads: true,
    lines: [],
    settings: [],
    ruleError: null,
    asyncCommitRole: null,
    asyncCommitSubscriptions: [],
    unarchived: null,
    gap: null,
    ...settings,
  };
  const facts: CheckedFacts = {
    configuration,
    commits: 'available',
    isStandby: false,
    log: 'log',
    tlsFault: undefined,
    passfileFault: undefined,
    failoverSlots: undefined,
    unlogged: { tables: [] },
    ...changes,
  };
  return postgresChecks(facts, 0)
    .filter(({ result }) => result !== 'passed')
    .map(({ name, result, text }) => `${name} ${result}: ${text}`)
    .join('\n');
}

test('a subscription or a role that does not wait for the standbys fails a check', (t) => {
  const asyncCommitSubscriptions = ['orders in the database shop'];
  t.is(unpassed({}), '');
  t.regex(
    unpassed({ asyncCommitSubscriptions }),
    /^all-commits-wait failed: .*orders in the database shop.* SET \(synchronous_commit = on\)$/,
  );
  t.regex(
    unpassed({ asyncCommitSubscriptions, asyncCommitRole: 'the role batch' }),
    /orders.*the role batch/,
  );
  t.regex(
    unpassed({ asyncCommitRole: 'the role batch' }),
    /^all-commits-wait failed: the role batch .* asynchronous-commits .*may-lose/,
  );
  t.regex(unpassed({ asyncCommitRole: '' }), /^all-commits-wait failed: every role/);
  t.is(unpassed({ asyncCommitRole: 'the role batch' }, { mayLoseCommits: true }), '');
  t.regex(unpassed({ asyncCommitSubscriptions }, { mayLoseCommits: true }), /failed: .*orders/);
  t.is(unpassed({ asyncCommitSubscriptions }, { commits: 'off' }), '');
});

test('unlogged tables get a warning, and so does a search for them that fails', (t) => {
  t.regex(
    unpassed({}, { unlogged: { tables: ['shop.public.basket'] }, commits: 'off' }),
    /^has-safe-tables warning: .* unlogged .*: shop.public.basket\. .* unlogged-tables .*may-lose/,
  );
  t.regex(unpassed({}, { unlogged: { failure: 'EIO' } }), /^has-safe-tables warning: .*EIO/);
  t.is(unpassed({}, { unlogged: undefined }), '');
});

test('fsync = off gets a warning, on a standby too', (t) => {
  const fsync = { name: 'fsync', setting: 'on', source: 'configuration file', isPending: false };
  t.is(unpassed({ settings: [fsync] }), '');
  t.regex(
    unpassed({ settings: [{ ...fsync, setting: 'off' }] }, { isStandby: true }),
    /^syncs-to-disk warning: with fsync = off/,
  );
});

test('a primary names a gap with its remedy, although its archiver works', (t) => {
  t.regex(unpassed({ gap: 'X' }), /^archive-has-no-gap warning: .* at X. Take a new base backup/);
  t.is(unpassed({ gap: 'X' }, { isStandby: true }), '');
});

test('a synchronous_commit that confirms too early fails a check, unless synchronous is off', (t) => {
  const set = (setting: string) => ({
    settings: [
      { name: 'synchronous_commit', setting, source: 'configuration file', isPending: false },
    ],
  });
  t.regex(unpassed(set('remote_write')), /^commits-reach-disks failed: .*remote_write/);
  t.is(unpassed(set('remote_apply')), '');
  t.is(unpassed(set('remote_write'), { commits: 'off' }), '');
});

for (const [title, wanted, lacks] of [
  ['has all', ['orders'], false],
  ['lacks one', ['orders', 'audit'], true],
  ['knows nothing', undefined, true],
] as const) {
  test(`a standby that ${title} of the failover slots is ${lacks ? 'not ready' : 'ready'}`, (t) => {
    const failoverSlots = { wanted, usable: ['orders'] };
    t.is(lacksFailoverSlots(failoverSlots), lacks);
    t.regex(
      unpassed({}, { isStandby: true, failoverSlots }),
      lacks ? /^has-failover-slots failed/ : /^$/,
    );
  });
}

test('the advice for a file that the archive refuses depends on its kind', (t) => {
  t.regex(
    unpassed({ unarchived: 'X' }),
    /truncated copy of X, .* move that copy out of the archive$/,
  );
  t.regex(unpassed({ unarchived: 'X.partial' }), /koi skips it$/);
  t.regex(
    unpassed({ unarchived: 'X.history' }),
    /a different X.history \(for example after a manual promotion/,
  );
});
