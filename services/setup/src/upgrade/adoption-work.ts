// Takes the steps that hand converted data to koi.
import { notesOf, onAll, type UpgradeHosts } from './upgrade-hosts.ts';
import { moveOf } from './upgrade-plan.ts';
import type { AdoptionWork } from './upgrade-steps.ts';

/** Resolves with sentences for people. */
export async function adoptData(
  hosts: UpgradeHosts,
  work: AdoptionWork,
): Promise<readonly string[]> {
  const { names, option } = work;
  if (work.kind === 'stop-services') {
    // In this order no standby with the old data is promoted.
    for (const name of names) await hosts.order({ kind: 'stop', name, option });
    await hosts.order({ kind: 'end-maintenance' });
    await hosts.order({ kind: 'demote', waits: false, option });
    return [];
  }
  const { primary, moves, identity } = work;
  const answers = await onAll(names, (name) => {
    const move = moveOf(moves, name);
    return hosts.request(name, { step: 'adopt', move, ...(name === primary && { identity }) });
  });
  await hosts.order({ kind: 'reconfigure' });
  await hosts.order({ kind: 'recover', option });
  for (const name of names) await hosts.order({ kind: 'start', name, option });
  return notesOf(answers);
}
