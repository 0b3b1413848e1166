// Takes the steps that hand converted data to koi.
import { notesOf, onAll, type UpgradeHosts } from './upgrade-hosts.ts';
import { moveOf } from './upgrade-plan.ts';
import type { AdoptionWork } from './upgrade-steps.ts';

/** Resolves with sentences for people. */
export async function adoptData(
  hosts: UpgradeHosts,
  work: AdoptionWork,
): Promise<readonly string[]> {
  const { names, group } = work;
  if (work.kind === 'stop-services') {
    // In this order no standby with the old data is promoted.
    for (const name of names)
      await hosts.order({ kind: 'stop-services', name, group, returnsAtOnce: true });
    await hosts.order({ kind: 'maintenance', isOn: false, returnsAtOnce: true });
    await hosts.order({ kind: 'demote', returnsAtOnce: true, group });
    return [];
  }
  const { primary, moves, identity } = work;
  const answers = await onAll(names, (name) => {
    const move = moveOf(moves, name);
    return hosts.request(name, { step: 'adopt', move, ...(name === primary && { identity }) });
  });
  await hosts.order({ kind: 'reconfigure-all' });
  await hosts.order({ kind: 'recover-all', group });
  for (const name of names) await hosts.order({ kind: 'start-services', name, group });
  return notesOf(answers);
}
