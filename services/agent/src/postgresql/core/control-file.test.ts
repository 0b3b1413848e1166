// Tests that koi edits pg_control only where it is sure of the layout. test/databases/postgresql has real files.
import test from 'ava';
import { withUnloggedCounter } from './control-file.ts';

/** A file whose fields are the word 7, the counter and 32 zeros, with their CRC-32C. */
function fileWith(counter: bigint, checksum: number): Uint8Array {
  const view = new DataView(new ArrayBuffer(8_192));
  view.setBigUint64(0, 7n, true);
  view.setBigUint64(8, counter, true);
  view.setUint32(48, checksum, true);
  return new Uint8Array(view.buffer);
}

const BEFORE = fileWith(1_000n, 0xb21c_a82a);

test('the counter and the checksum change, and nothing else', (t) => {
  t.deepEqual(withUnloggedCounter(BEFORE, 1_000n, 70_000n, true), fileWith(70_000n, 0xb77e_2738));
});

test('a file without that counter, with a wrong checksum, or that is cut short is not edited', (t) => {
  t.is(withUnloggedCounter(BEFORE, 1_001n, 70_000n, true), undefined);
  t.is(withUnloggedCounter(fileWith(1_000n, 1), 1_000n, 70_000n, true), undefined);
  t.is(withUnloggedCounter(BEFORE.subarray(0, 52), 1_000n, 70_000n, true), undefined);
});
