// Tests when a group leaves the charter.
import test from 'ava';
import { type Charter, foundingCharter, foundingRole, type Role } from '../facts/charter.ts';
import { GroupCharter } from './group-charter.ts';
import type { Replication } from './replication.ts';
import { emptySet } from './sealed-data.ts';

/** Returns the charter's groups after the last runner of a group with these sets is forgotten. */
function groupsAfterForgetting(inSync: Role['inSync']): Charter['groups'] {
  const web = { ...foundingRole(), runners: ['a'], inSync };
  const draft: Charter = { ...foundingCharter(), groups: { web } };
  const propose = (change: Partial<Charter>) => Object.assign(draft, change);
  const whole = { draft, propose } as unknown as Replication;
  new GroupCharter(whole, 'web').propose({ runners: [] }, 0, () => {});
  return draft.groups;
}

test('D12: a group without runners stays in the charter only for its in-sync sets', (t) => {
  const inSync = [emptySet('db', ['a'])];
  t.is(groupsAfterForgetting([]), undefined);
  t.like(groupsAfterForgetting(inSync), { web: { inSync } });
});
