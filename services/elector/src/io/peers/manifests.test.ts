// Tests how an elector keeps the masters' manifests (K6).
import type { CallContext } from '@koi/lib/server/caller';
import test from 'ava';
import { createManifests } from './manifests.ts';

const NONE = new Uint8Array();
const FROM_A = {
  caller: { trust: 'certificates', identities: [{ role: 'runner', name: 'a' }], address: '' },
} as unknown as CallContext;
const OFFER = {
  host: 'a',
  service: 'web',
  digest: '1'.repeat(64),
  manifest: new Uint8Array([1]),
  unlikeHost: 'b',
};
const QUESTION = { host: 'a', service: 'web', knownDigests: [] };

test('K6: a manifest travels once, and is served only while its master confirms it', async (t) => {
  let now = 0;
  const { keepManifest, getManifest } = createManifests({ now: () => now });
  t.deepEqual(await keepManifest({ ...OFFER, manifest: NONE }, FROM_A), { kept: false });
  await keepManifest(OFFER, FROM_A);
  now = 25_000;
  t.deepEqual(await keepManifest({ ...OFFER, manifest: NONE }, FROM_A), { kept: true });
  now = 50_000;
  t.deepEqual(await getManifest(QUESTION), {
    digest: OFFER.digest,
    manifest: OFFER.manifest,
    unlikeHost: 'b',
  });
  t.deepEqual(await getManifest({ ...QUESTION, knownDigests: [OFFER.digest] }), {
    digest: OFFER.digest,
    unlikeHost: 'b',
  });
  t.deepEqual(await getManifest({ ...QUESTION, host: 'b' }), {});
  now = 60_000;
  t.deepEqual(await getManifest(QUESTION), {});
});

test('K6: a runner stores only under its own name, and the oldest manifest makes room', async (t) => {
  const { keepManifest, getManifest } = createManifests({ now: () => 0 });
  await t.throwsAsync(keepManifest({ ...OFFER, host: 'b' }, FROM_A));
  await keepManifest(OFFER, FROM_A);
  for (let count = 0; count < 17; count += 1)
    await keepManifest(
      { ...OFFER, service: `s${count}`, manifest: new Uint8Array(1_000_000) },
      FROM_A,
    );
  t.deepEqual(await getManifest(QUESTION), {});
  t.like(await getManifest({ ...QUESTION, service: 's16' }), { digest: OFFER.digest });
});
