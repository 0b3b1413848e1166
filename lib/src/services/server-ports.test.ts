// Tests for which servers a group's virtual addresses count as meant.
import test from 'ava';
import { serverPortsOf } from './server-ports.ts';
import type { FolderEntry } from './service-place.ts';

const entryOf = (agent: string) =>
  ({
    place: {
      kind: 'directory',
      settings: { agent: `/agents/${agent}`, variables: { KOI_SET_PORT: '5432' } },
    },
  }) as unknown as FolderEntry;

test('an address is for the databases, unless another service may want it', (t) => {
  t.deepEqual(serverPortsOf(['postgresql', 'virtual-ip', 'dns'].map(entryOf)), ['5432']);
  t.deepEqual(serverPortsOf(['postgresql', 'virtual-ip', 'pgbouncer'].map(entryOf)), []);
});
