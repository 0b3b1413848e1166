// Tests that each form of follow.conf shows which host a standby follows.
import test from 'ava';
import { ON_B } from '../../core/synchronous/snapshots.fixture.ts';
import { sourceIn } from './followed-source.ts';

for (const [title, address, note, source] of [
  ['a name and an epoch', '192.0.2.9', ' # a # epoch 7', { host: 'a', epoch: 7 }],
  ['no name', '192.0.2.1', ' # epoch 7', { host: 'a', epoch: 7 }],
  ['no epoch', '192.0.2.1', '', { host: 'a', epoch: undefined }],
  ['an unknown address', '192.0.2.9', ' # epoch 7', { host: '192.0.2.9', epoch: 7 }],
] as const) {
  test(`a standby's source is read from a line with ${title}`, (t) => {
    t.deepEqual(
      sourceIn(`primary_conninfo = 'host=${address} user=koi'${note}\n`, ON_B.members),
      source,
    );
  });
}
