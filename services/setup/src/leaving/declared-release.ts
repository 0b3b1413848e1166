// Hands a service back to the systemd units that the key `hand-back` in its agent's traits.yaml names.
import { fullUnitName, isUnitOfType } from '@koi/lib/services/unit-name';
import { refused } from '@koi/lib/terminal/command-failure';
import { enableQuadlet, quadletFileOf, requireNoBootStart } from './quadlet-units.ts';
import { describeRestart, type LeavingService, type Release } from './service-release.ts';
import { enableUnit, propertyOf, startUnit, usableUnit } from './systemd-units.ts';

/** Returns the full names of the units in these settings, in their order. */
function unitsNamedBy({ setting }: LeavingService, settings: readonly string[] = []) {
  return settings
    .flatMap((name) => setting(name).split('\n'))
    .filter(Boolean)
    .map(fullUnitName);
}

/** Returns the findings of a service whose host runs the units that its agent declares for the host's role. */
export const declaredFindings: Release['inspect'] = (leaver, declared) => {
  const settings = { primary: declared?.master, follower: declared?.standby, parked: [] }[
    leaver.role
  ];
  const units = unitsNamedBy(leaver, settings).map((unit) => usableUnit([unit], unit));
  return { units, places: {}, settings: {} };
};

/** Enables and starts units, one after the other. Returns sentences for the user. */
export async function startForGood(units: readonly string[]): Promise<readonly string[]> {
  const notes: string[] = [];
  for (const unit of units) {
    const file = quadletFileOf(unit);
    if (file === undefined) enableUnit(unit);
    else notes.push(...(await enableQuadlet(unit, file)));
    startUnit(unit);
  }
  return notes;
}

/** Throws if a unit would start at the next boot. It is for a host that must not run the unit after the hand-back. */
function requireDisabled(unit: string): void {
  requireNoBootStart(unit);
  if (propertyOf(unit, 'UnitFileState') !== 'enabled') return;
  throw refused(
    `${unit} would start at every boot, even on a host that is not the master`,
    `run \`systemctl disable ${unit}\` on that host`,
  );
}

export const DECLARED: Release = {
  runsOn: 'standby-units',
  describe(departure) {
    const { standbys, keepsStandbys } = departure;
    const what = keepsStandbys
      ? "only the agent's units for a standby, if any, run"
      : 'nothing runs';
    return [describeRestart(departure), ...(standbys === '' ? [] : [`${what} on ${standbys}`])];
  },
  inspect(leaver, declared) {
    const ofMaster = unitsNamedBy(leaver, declared?.master);
    const ofStandby = unitsNamedBy(leaver, declared?.standby);
    if (ofMaster.length === 0)
      throw refused(
        `${leaver.service} names no systemd unit that could replace koi`,
        `set ${declared?.master.join(' or ')} in its koi-service.yaml`,
      );
    // systemctl would also accept a pattern or a path.
    const odd = [...ofMaster, ...ofStandby].find(
      (unit) => !isUnitOfType(unit, 'service', 'socket', 'timer', 'path', 'mount', 'target'),
    );
    if (odd !== undefined) throw refused(`${odd} is not the name of a single systemd unit`);
    for (const unit of leaver.role === 'primary' ? [] : ofMaster)
      if (!ofStandby.includes(unit)) requireDisabled(unit);
    return declaredFindings(leaver, declared);
  },
  release: (_, { units }) => startForGood(units),
};
