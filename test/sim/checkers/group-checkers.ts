// Applies the checks that hold for each service group separately to the second group, and compares both groups.
import { type Observer, onlyOf } from '../cluster/observer.ts';
import { GROUP } from '../hosts/sim-host.ts';
import type { Simulation } from '../simulation/simulation.ts';
import { AdoptionChecker } from './adoption-checker.ts';
import { InstanceChecker } from './instance-checker.ts';
import { LeaseEndChecker } from './lease-end-checker.ts';
import type { MasterChecker } from './master-checker.ts';
import { PublicRoleChecker } from './public-role-checker.ts';
import { ScriptChecker } from './script-checker.ts';

export function checkersOfGroup(sim: Simulation, masters: MasterChecker): readonly Observer[] {
  const leases = new LeaseEndChecker(sim);
  const checkers = [masters, new ScriptChecker(sim), leases, new AdoptionChecker(sim, leases)];
  return [onlyOf(GROUP, checkers), new PublicRoleChecker(sim, GROUP), new InstanceChecker(sim)];
}
