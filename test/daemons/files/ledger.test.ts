// Shows that each check of the accidents can fail, and lets pass what an application has done itself.
import test from 'ava';
import type { FoundFile, Stock } from './host-stock.ts';
import { type Cost, Ledger } from './ledger.ts';

const [UPLOAD, DOCUMENT] = ['uploads/1', 'documents/1'];

const file = (name: string, version?: number): FoundFile[] => [{ path: name, name, version }];
const stock = (parts: Partial<Stock>): Stock => ({ served: [], aside: [], kept: [], ...parts });

/** The standby b has had version 2. */
function ledgerWith(name: string): Ledger {
  const ledger = new Ledger();
  ledger.seeStandby('b', stock({ served: file(name, 2) }));
  return ledger;
}

function judge(ledger: Ledger, a: Partial<Stock>, b = a, cost: Cost = 'the last files'): string {
  const stocks = new Map(Object.entries({ a: stock(a), b: stock(b) }));
  return ledger.judge('a', stocks, cost).join('\n');
}

test('a synced version is destroyed if only an older or a broken one is left', (t) => {
  for (const served of [[], file(DOCUMENT), file(DOCUMENT, 1)])
    t.regex(judge(ledgerWith(DOCUMENT), { served }), /1 synced files are destroyed/);
});

test('a newer version, a place aside or a deletion settles the debt', (t) => {
  t.is(judge(ledgerWith(DOCUMENT), { served: file(DOCUMENT, 3) }), '');
  t.is(judge(ledgerWith(DOCUMENT), {}, { aside: file(DOCUMENT, 2) }), '');
  const ledger = ledgerWith(UPLOAD);
  ledger.read([{ kind: 'deletes', name: UPLOAD }]);
  t.is(judge(ledger, {}), '');
});

test('it is not enough that a file is kept', (t) => {
  t.regex(judge(ledgerWith(UPLOAD), {}, { kept: file(UPLOAD, 2) }), /only kept/);
});

test('a standby must set its better version aside, even if another host has done so', (t) => {
  t.regex(judge(ledgerWith(UPLOAD), { aside: file(UPLOAD, 2) }, {}), /files on b gave way/);
});

test('a file that lies aside is still owed in later rounds', (t) => {
  const ledger = ledgerWith(UPLOAD);
  t.is(judge(ledger, {}, { aside: file(UPLOAD, 2) }), '');
  t.regex(judge(ledger, {}), /destroyed/);
});

test('only a newly set aside file is a fault of a harmless accident', (t) => {
  const [ledger, b] = [new Ledger(), { aside: file(UPLOAD, 2) }];
  t.regex(judge(ledger, {}, b, 'nothing'), /set aside on b needlessly/);
  t.is(judge(ledger, {}, b, 'nothing'), '');
});

test("only the master's power cut may take a write that nobody has synced", (t) => {
  const [uncut, cut] = [new Ledger(), new Ledger()];
  for (const ledger of [uncut, cut]) ledger.read([{ kind: 'wrote', name: UPLOAD, version: 2 }]);
  cut.seeMastersDisk('a', stock({}), []);
  t.regex(judge(uncut, {}), /neither served nor aside/);
  t.is(judge(cut, {}), '');
});
