// R2: tests that the marks of koi 0.2.0 open.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import test from 'ava';
import { MarkStore } from './mark-store.ts';

/** As written by commit c8f39c40, on a master. */
const RELEASED = `{"epoch":2,"until":1799090197047,"number":9007199254740991,"copiedAt":1799090197056,
"adoptedAt":0,"unknownOwners":[],
"directories":{"/var/lib/shop/files":{"token":"cfa9a38d","unsyncedIn":"",
"identity":"1799090179372933124","mount":"/var/lib",
"samples":["/var/lib/shop/files/old/f000009",
"/var/lib/shop/files/old/f000008",
"/var/lib/shop/files/old/f000007",
"/var/lib/shop/files/old/f000006",
"/var/lib/shop/files/old/f000005"],
"sampledAt":1799090188766},
"/var/lib/shop/sessions":{"token":"67a96ce5","unsyncedIn":"",
"identity":"1799090188788834146","mount":"/var/lib",
"samples":["/var/lib/shop/sessions/f000009",
"/var/lib/shop/sessions/f000008",
"/var/lib/shop/sessions/f000007",
"/var/lib/shop/sessions/f000006",
"/var/lib/shop/sessions/f000005"],
"sampledAt":1799090189216}},"inherited":{"epoch":1,"until":1799090197047}}`;

test('a mark with samples opens, and is stored again without them', async (t) => {
  const place = mkdtempSync(`${tmpdir()}/koi-mark-`);
  t.teardown(() => rmSync(place, { recursive: true }));
  const file = `${place}/mark`;
  writeFileSync(file, RELEASED);
  const { adoptedAt: _, directories, ...before } = JSON.parse(RELEASED);
  const store = new MarkStore(file, t.fail);
  t.like(store.mark, before);
  await store.store();
  const written = JSON.parse(readFileSync(file, 'utf8'));
  t.like(written, before);
  for (const path of ['/var/lib/shop/files', '/var/lib/shop/sessions']) {
    const { samples: __, sampledAt: ___, ...directory } = directories[path];
    t.deepEqual(store.mark.directories[path], { ...directory, files: 5 });
    t.deepEqual(written.directories[path], { ...directory, files: 5 });
  }
  t.deepEqual(new MarkStore(file, t.fail).mark, store.mark);
});
