// Tests the parser of the command line: command, arguments and options in any order.
import test from 'ava';
import { commandLine, nameOf } from './koi-admin.ts';

const setupLine = (line: string) => commandLine(line.split(' '), true);

test('options can be anywhere, in every form', (t) => {
  const options = { elector: 'a:1', output: 'json', timeout: 5_000, force: true, wait: false };
  for (const line of [
    'promote b --force --no-wait --elector a:1 -o json --timeout 5s',
    '--elector=a:1 -ojson promote --timeout=5s --force --no-wait b',
    '--output json --timeout 5s --elector a:1 promote --no-wait --force -- b',
  ]) {
    const read = commandLine(line.split(' '));
    t.is(read?.name(), 'promote', line);
    t.deepEqual(read?.args, ['b']);
    t.deepEqual(read?.opts(), options, line);
  }
});

test('a command of a group has two words, and its own options override global ones', (t) => {
  for (const line of [
    'pki issue b --elector --runner -o json --directory x',
    '--directory=x pki issue --elector --runner --output=json b',
    '-o json pki issue --directory x --elector b --runner',
  ]) {
    const read = setupLine(line);
    t.is(read && nameOf(read), 'pki issue', line);
    t.deepEqual(read?.args, ['b']);
    const options = { elector: true, runner: true, directory: 'x', output: 'json' };
    t.deepEqual(read?.opts(), options, line);
  }
  t.deepEqual(setupLine('pki init a b=10.0.0.2 c')?.args, ['a', 'b=10.0.0.2', 'c']);
  t.deepEqual(setupLine('pki init')?.args, []);
  const bundle = setupLine('pki bundle b --tls-only');
  t.deepEqual(bundle?.opts(), { tlsOnly: true, output: 'text' });
});

test('an invalid command line or --help gives no command', (t) => {
  for (const line of [
    '',
    '--help',
    '--version',
    'stop',
    'promote a b',
    'promote --help',
    'promte b',
    'maintenance maybe',
    'elect --force',
    'elect --no-output',
    'get-cluster --no-check',
    'events --since',
    'help promote',
  ]) {
    t.is(commandLine(line.split(' ').filter(Boolean)), undefined, line);
  }
  for (const line of [
    'add-host',
    'remove-host a b',
    'reboot --timeout soon',
    'pki',
    'pki isue b',
    'pki bundle',
    'pki bundle b c',
    'pki show --elector a:1',
    'pki issue b --elector a:1',
    '--elector a:1 pki issue b',
    'pki --directory show',
  ]) {
    t.is(setupLine(line), undefined, line);
  }
});
