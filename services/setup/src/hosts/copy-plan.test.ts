// Tests which of the differing files a copy changes.
import { manifestOf } from '@koi/lib/installation/manifest.fixture';
import test from 'ava';
import { changesOf } from './copy-plan.ts';

test("K6: a copy enables no unit on a standby, not even a user's", (t) => {
  const root = '/etc/systemd/user';
  const [unit, link] = [`${root}/shop.service`, `${root}/default.target.wants/shop.service`];
  const master = manifestOf({
    paths: [root],
    files: { [unit]: 'digest', [link]: { kind: 'link' } },
  });
  const changes = changesOf(root, manifestOf({ paths: [root] }), master);
  t.deepEqual(typeof changes === 'string' ? changes : changes.map(({ path }) => path), [unit]);
});
