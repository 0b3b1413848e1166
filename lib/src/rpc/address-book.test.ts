// Tests that names keep their addresses while the resolver is slow or fails, also in the next process.
import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'ava';
import { until } from '../base/until.fixture.ts';
import { AddressBook } from './address-book.ts';

type Answer = () => Promise<readonly string[]>;

const answers =
  (address: string): Answer =>
  async () => [address];
const fails: Answer = () => Promise.reject(new Error('no name server'));

test('the last answer is used while the resolver fails or hangs, and a late one counts', async (t) => {
  let answer = fails;
  let questions = 0;
  const book = new AddressBook(() => {
    questions += 1;
    return answer();
  });
  await t.throwsAsync(book.find('b'), { message: 'no name server' });
  for (answer of [answers('192.0.2.2'), fails]) t.deepEqual(await book.find('b'), ['192.0.2.2']);
  const late = Promise.withResolvers<readonly string[]>();
  answer = () => late.promise;
  for (const _ of [1, 2]) t.deepEqual(await book.find('b'), ['192.0.2.2']);
  t.is(questions, 4, 'a lookup that hangs is not repeated');
  late.resolve(['192.0.2.9']);
  t.deepEqual(await book.find('b'), ['192.0.2.9']);
});

test('the next process knows the addresses', async (t) => {
  const directory = mkdtempSync(join(tmpdir(), 'koi-addresses-'));
  t.teardown(() => rmSync(directory, { recursive: true }));
  const file = join(directory, 'addresses');
  const first = new AddressBook(answers('2001:db8::2'));
  await first.learnFrom(file);
  first.keepIn(file, t.fail);
  await first.find('b');
  await until(() => existsSync(file));
  const next = new AddressBook(fails);
  await next.learnFrom(file);
  t.deepEqual(await next.find('b'), ['2001:db8::2']);
});
