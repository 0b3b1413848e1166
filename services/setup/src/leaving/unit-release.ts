// Gives systemd the services that have no data: its own units, and virtual addresses, which get a new unit.
import { existsSync, readFileSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { fullUnitName } from '@koi/lib/services/unit-name';
import { refused } from '@koi/lib/terminal/command-failure';
import { runOrThrow } from '../own-host/local-programs.ts';
import { declaredFindings, startForGood } from './declared-release.ts';
import { requireNoBootStart } from './quadlet-units.ts';
import {
  describeMovingAddress,
  describeRestart,
  type LeavingService,
  type Release,
} from './service-release.ts';
import { enableUnit, propertyOf, startUnit, UNITS, writeUnitFile } from './systemd-units.ts';

export const SYSTEMD_UNIT: Release = {
  runsOn: 'standby-units',
  describe(departure) {
    const { standbys, keepsStandbys } = departure;
    const what = keepsStandbys ? 'only its base-unit, if any,' : 'nothing';
    return [
      describeRestart(departure),
      ...(standbys === '' ? [] : [`${what} runs on ${standbys}`]),
    ];
  },
  inspect(leaver, declared) {
    if (leaver.role !== 'primary') requireNoBootStart(leaver.setting('unit'));
    return declaredFindings(leaver, declared);
  },
  async release({ role, setting }, { units }) {
    const [unit, base] = [fullUnitName(setting('unit')), fullUnitName(setting('base-unit'))];
    // The agent leaves its drop-ins if it was killed.
    for (const one of [unit, base].filter(Boolean))
      rmSync(`/run/systemd/system/${one}.d/zz-koi.conf`, { force: true });
    if (role === 'primary' && base !== '')
      await writeUnitFile(`${unit}.d/after-koi.conf`, ['[Unit]', `After=${base}`]);
    runOrThrow(['systemctl', 'daemon-reload']);
    // koi has only warned of an enabled unit, and has stopped it after each boot.
    for (const one of [unit, ...setting('triggers').split('\n')].filter(Boolean)) {
      if (role !== 'primary' && propertyOf(one, 'UnitFileState') === 'enabled')
        runOrThrow(['systemctl', 'disable', '--', one]);
    }
    return await startForGood(units);
  },
};

/**
 * Returns the lines of a systemd unit that adds a service's virtual addresses. It starts before `otherUnits`, whose
 * servers may listen on these addresses.
 */
export function addressUnit({
  service,
  setting,
  otherUnits,
}: Pick<LeavingService, 'service' | 'setting' | 'otherUnits'>): readonly string[] {
  const commands = setting('addresses')
    .split('\n')
    .flatMap((address) => {
      const place = `${address} dev ${setting('interface')}`;
      // As under koi, the host does not choose such an address for its own connections.
      const options = address.includes(':') ? ' nodad preferred_lft 0' : '';
      return [
        `ExecStart=ip address replace ${place}${options}`,
        `ExecStop=-ip address del ${place}`,
      ];
    });
  return [
    '[Unit]',
    `Description=The addresses of the service ${service}`,
    'Wants=network-online.target',
    'After=network-online.target',
    ...otherUnits.map((unit) => `Before=${unit}`),
    '[Service]',
    'Type=oneshot',
    'RemainAfterExit=yes',
    ...commands,
    '[Install]',
    'WantedBy=multi-user.target',
  ];
}

/** Whether a hand-back has written the unit's file. */
function isOfKoi(unit: string): boolean {
  const file = join(UNITS, unit);
  return existsSync(file) && readFileSync(file, 'utf8').includes('koi-setup hand-back');
}

/**
 * Returns the name of the unit for an address service. If a hand-back has already stored it as
 * `address-NAME.service`, that name stays, so that no address has two units.
 */
function addressUnitOf(service: string): string {
  const usual = `address-${service}.service`;
  return service.startsWith('address') && !isOfKoi(usual) ? `virtual-${service}.service` : usual;
}

export const VIRTUAL_IP: Release = {
  runsOn: 'primary',
  describe: ({ primary }) => [
    `the addresses stay on ${primary}, where a new systemd unit adds them at each boot`,
  ],
  describeStaying: describeMovingAddress,
  inspect({ role, service, setting }) {
    const unit = addressUnitOf(service);
    const file = join(UNITS, unit);
    const odd = [service, setting('interface')].find((name) => !/^[\w.:-]+$/.test(name));
    if (odd !== undefined)
      throw refused(`the name ${odd} contains characters that cannot be used in a systemd unit`);
    if (existsSync(file) && !isOfKoi(unit))
      throw refused(`${file} already exists, and was not created by koi`, 'rename that file');
    return { units: role === 'primary' ? [unit] : [], places: {}, settings: {} };
  },
  async release(leaver, { units }) {
    for (const unit of units) {
      await writeUnitFile(unit, addressUnit(leaver));
      enableUnit(unit);
      startUnit(unit);
    }
    return [];
  },
};
