// Tests which callers the table of rights allows.
import test from 'ava';
import type { Caller } from './caller.ts';
import { requireRole } from './rights.ts';

const GET_CLUSTER = '/koi.admin.v1.AdminService/GetCluster';
const RELOAD = '/koi.local.v1.LocalService/Reload';
const ATTACH = '/koi.runner.v1.RunnerService/Attach';

const alice: Caller = {
  trust: 'certificates',
  identities: [{ role: 'admin', name: 'alice' }],
  address: '10.0.0.1',
};
const root: Caller = { trust: 'socket', identities: [], address: 'socket' };
const anybody: Caller = { trust: 'open', identities: [], address: '10.0.0.1' };

test('a caller needs one of the roles in the table', (t) => {
  t.notThrows(() => requireRole(alice, GET_CLUSTER));
  t.throws(() => requireRole(alice, ATTACH), {
    message:
      'admin/alice does not have permission to call koi.runner.v1.RunnerService/Attach: it needs the role runner',
  });
  t.throws(() => requireRole(alice, RELOAD));
  t.notThrows(() => requireRole(root, RELOAD));
  t.throws(() => requireRole(root, ATTACH));
  t.throws(() => requireRole(alice, '/x.Y/Z'));
});

test('a refused reader is told what to use instead', (t) => {
  const reader: Caller = { ...alice, identities: [{ role: 'reader', name: 'monitor' }] };
  for (const [path, message] of [
    ['/koi.admin.v1.AdminService/GetSomethingNew', /is read-only.*pki issue NAME --admin/],
    [RELOAD, /is read-only.*socket as root/],
    [ATTACH, /is read-only.*use koi.admin.v1.AdminService/],
  ] as const) {
    t.throws(() => requireRole(reader, path), { message });
  }
});

test('without certificates everybody may do everything', (t) => {
  t.notThrows(() => requireRole(anybody, RELOAD));
});
