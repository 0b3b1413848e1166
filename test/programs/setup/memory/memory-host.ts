// One host in memory: its power, its files, koi's two units, and the state of its database.
import type { Duration } from '@koi/lib/base/time';
import type { Config } from '@koi/lib/config/config';
import { parseConfig } from '@koi/lib/config/config-file';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import type { ElectorRecord } from '../../../../services/elector/src/core/facts/effect.ts';
import type { Daemon } from '../../../../services/setup/src/hosts/host-work.ts';
import {
  type Choice,
  chooseWatchdog,
  type Devices,
  type Probe,
} from '../../../../services/setup/src/own-host/watchdog-choice.ts';
import { keyOf, letsVote, signerOf } from './certificates.ts';
import { MemoryDisk } from './memory-disk.ts';
import { remembering } from './remembering.ts';

/** The text of this file is the version of koi. */
export const PROGRAM = '/usr/bin/koi-setup';
export const TRUSTED = '/etc/koi/tls/ca.pem';
export const CERTIFICATE = '/etc/koi/tls/host.pem';
export const KEY = '/etc/koi/tls/host.key';
export const SERVICES = '/etc/koi/services';
export const AGENTS = '/etc/koi/agents';

export const NO_RECORD: ElectorRecord = {
  grantedTerm: 0,
  grantedTo: undefined,
  charter: undefined,
};

export const SOFTDOG_PROBE = { identity: 'Software Watchdog', shortest: 1_000 };

const configIn = remembering((text: string) => parseConfig(text, CONFIG_FILE, 'localhost'));

/** A daemon keeps the configuration with which it has started. */
interface Process {
  readonly config: Config;
  readonly since: Duration;
}

export class MemoryHost {
  readonly name: string;
  readonly disk = new MemoryDisk();
  readonly enabled = new Set<Daemon>();
  readonly running = new Map<Daemon, Process>();
  /** The elector's file. */
  record = NO_RECORD;
  isOn = true;
  /** When it boots by itself. */
  bootsAt: Duration | undefined;
  /** How often a command has rebooted it. */
  reboots = 0;
  boots = 0;
  /** How many bundles have been made for it. */
  bundles = 0;
  hasSsh = true;
  isVirtual = false;
  /** Whether an `apply` holds its lock. */
  isLocked = false;
  /** What `koi-watchdog probe` prints for each device while koi does not use it. Any other device is missing. */
  watchdogs: Readonly<Record<string, Probe>> = { softdog: SOFTDOG_PROBE };
  /** Why its runner cannot use any watchdog, although a probe succeeds. */
  watchdogFault = '';
  /** Since when its services run. Undefined: they do not. */
  servesSince: Duration | undefined;
  isPromoted = false;
  /** How many commits its database has. */
  commits = 0;

  constructor(name: string) {
    this.name = name;
  }

  /** Its koi.yaml. Undefined: that has no settings. */
  get config(): Config | undefined {
    return this.disk.derive(CONFIG_FILE, () => {
      const text = this.disk.read(CONFIG_FILE);
      return text === '' ? undefined : configIn(text);
    });
  }

  get devices(): Devices {
    const used = this.running.get('runner')?.config.runner.watchdog;
    return {
      paths: Object.keys(this.watchdogs).filter((device) => device.startsWith('/')),
      probe: (device) =>
        device === used && this.watchdogFault === ''
          ? { problem: 'it is busy' }
          : (this.watchdogs[device] ?? { problem: 'it is missing' }),
    };
  }

  /** Answers `choose-watchdog`. */
  chooseWatchdog(named?: string): Choice {
    const { timing, runner } = this.config ?? {};
    const wish = { demoteGrace: timing?.demoteGrace ?? 0, present: runner?.watchdog, named };
    return chooseWatchdog(this.devices, wish);
  }

  /** Whether its files let a daemon start and be accepted by the others. */
  canStart(daemon: Daemon): boolean {
    const { disk, name, config } = this;
    const certificate = disk.read(CERTIFICATE);
    const hasKeys = certificate !== '' && disk.read(KEY) === keyOf(certificate);
    if (config === undefined || !hasKeys) return false;
    if (disk.read(PROGRAM) === '' || !disk.read(TRUSTED).includes(signerOf(certificate)))
      return false;
    const isListed = config.electors.some((one) => one.name === name);
    return daemon === 'runner' || (isListed && letsVote(name, certificate));
  }

  /** Returns whether the daemon runs now. */
  start(daemon: Daemon, now: Duration): boolean {
    const { config } = this;
    if (!this.running.has(daemon) && config !== undefined && this.canStart(daemon))
      this.running.set(daemon, { config, since: now });
    return this.running.has(daemon);
  }

  stop(daemon: Daemon): void {
    this.running.delete(daemon);
    if (daemon === 'runner') this.stopServices();
  }

  stopServices(): void {
    this.servesSince = undefined;
    this.isPromoted = false;
  }

  /** `bootsAt`: undefined if it stays off. */
  cutPower(bootsAt?: Duration): void {
    this.disk.cutPower();
    this.stop('elector');
    this.stop('runner');
    this.isOn = false;
    this.bootsAt = bootsAt;
  }

  /** A machine without koi takes its place. */
  replaceMachine(): void {
    this.cutPower();
    for (const directory of ['/etc', '/usr']) this.disk.remove(directory);
    this.enabled.clear();
    this.record = NO_RECORD;
    this.commits = 0;
    this.isOn = true;
  }

  boot(now: Duration): void {
    this.isOn = true;
    this.bootsAt = undefined;
    this.boots += 1;
    for (const daemon of this.enabled) this.start(daemon, now);
  }
}
