// The agent `drbd` as the resident loop sees it: observes the volume, and performs the steps of the rules.
import { existsSync, rmSync, writeFileSync } from 'node:fs';
import { isIP } from 'node:net';
import { basename, dirname } from 'node:path';
import { messageOf } from '@koi/lib/base/caught-error';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { type Duration, type Instant, LONG_AGO } from '@koi/lib/base/time';
import { objectionsToVolume } from '@koi/lib/services/drbd-volume';
import { tidyPath } from '@koi/lib/services/file-directories';
import type { Invocation } from '../core/facts/invocation.ts';
import { DRBD_SETTINGS, type DrbdSettings } from '../io/agent-settings.ts';
import { type CallSettings, settingsOf } from '../io/call-settings.ts';
import type { Agent, Database, Task } from '../io/database.ts';
import { replaceDurably, textOf } from '../io/owned-files.ts';
import { outputOf, runProgram } from '../io/programs.ts';
import { RoomWatch } from '../io/room-watch.ts';
import { now, waitAtMost } from '../io/waiting.ts';
import { type Link, secretOf } from './configuration.ts';
import type { DrbdFindings } from './core/decisions.ts';
import { type DeviceState, type Generation, isAttached, isPaired } from './core/device-state.ts';
import { invitationIn } from './core/invitation.ts';
import { type DrbdSnapshot, type DrbdStep, peerOf } from './core/snapshot.ts';
import { guardMountPoint, isMounted, mount, objectionToMountPoint, thaw } from './mount-point.ts';
import { OwnerSurvey } from './owner-survey.ts';
import { Resource } from './resource.ts';
import { StampFile } from './stamp-file.ts';

const { KOI_AGENT = '', KOI_TELL = '' } = process.env;

function objectionTo(settings: DrbdSettings): string | undefined {
  return objectionsToVolume(settings)[0]?.text;
}

export class Drbd implements Database<DrbdSnapshot, DrbdStep, DrbdFindings> {
  readonly runningFile: string;
  readonly #agent: Agent;
  #invocation!: Invocation;
  #call!: CallSettings;
  #settings!: DrbdSettings;
  #resource!: Resource;
  #stamp!: StampFile;
  #survey!: OwnerSurvey;
  readonly #volumeRoom = new RoomWatch(
    () => ({ directories: [this.#settings.directory] }),
    () => this.#agent.wake(),
  );
  readonly #notesRoom = new RoomWatch(
    () => ({ directories: [this.#resource.notes.folder] }),
    () => this.#agent.wake(),
  );
  /** The generation that DRBD last reported. `key` describes the state for which it is valid. */
  #generation: { readonly key: string; readonly value: Generation } | undefined;
  /** The size of the volume when the file system was last resized. */
  #resizedToBytes = 0;
  #askedAt: Instant = LONG_AGO;

  constructor(agent: Agent, directory: string) {
    this.#agent = agent;
    this.runningFile = `${directory}/started`;
  }

  async assign(invocation: Invocation, call: CallSettings): Promise<void> {
    [this.#invocation, this.#call] = [invocation, call];
    const written = settingsOf(DRBD_SETTINGS, call.values);
    const settings = { ...written, directory: tidyPath(written.directory) };
    if (deepEqual(settings, this.#settings)) return;
    this.#settings = settings;
    this.#resource = new Resource(settings);
    this.#stamp = new StampFile(settings, (text) => this.#agent.log(text));
    this.#survey = new OwnerSurvey((text) => this.#agent.log(text));
    // DRBD may stay connected for months, so the handlers' configuration is updated now, not at the next connection.
    if (this.#device !== undefined && existsSync(this.runningFile))
      this.#resource.renewConfiguration();
  }

  async observe(timeout: Duration): Promise<DrbdSnapshot> {
    const [settings, resource] = [this.#settings, this.#resource];
    const isStarted = existsSync(this.runningFile);
    const before = this.#device;
    if (before !== undefined && isAttached(before)) {
      const isKnown = this.#stamp.facts.last !== undefined;
      await this.#stamp.read(await this.#stampBlock(), Math.min(timeout, isKnown ? 100 : 1_000));
    }
    const device = this.#device;
    const generation = await this.#generationOf(device, timeout);
    const mounted = device?.role === 'Primary' && isMounted(settings.minor, settings.directory);
    this.#measureRoom(mounted);
    const { marks } = resource.notes;
    const { volumeBytes, link } = resource;
    const hasCopy = settings.hosts.includes(this.#invocation.host);
    if (isPaired(device)) resource.notePairedSize();
    else if (isStarted && hasCopy) this.#requestStatus();
    const { epoch, value } = this.#invocation;
    const { current: invited = '', owners = [], ranges = [] } = invitationIn(value) ?? {};
    const own = mounted ? this.#survey.ownersOf(settings.directory, epoch, owners) : undefined;
    const compared = hasCopy && !mounted ? this.#survey.compare(owners, ranges) : undefined;
    return {
      volume: settings,
      isStarted,
      refusal:
        objectionTo(settings) ??
        (device?.role === 'Primary' ? undefined : objectionToMountPoint(settings.directory)),
      device,
      generation,
      isMounted: mounted,
      mayWriteAlone: existsSync(`${KOI_TELL}/alone`),
      isCutOff: device !== undefined && existsSync(`${resource.place}/cut-off`),
      stamp: this.#stamp.facts,
      marks,
      failedAt: marks.length > 0 ? resource.notes.failedAt : '',
      link: marks.includes('unverified') ? resource.sockets : '',
      connectsAs: deepEqual(link, this.#linkOf(invited)) ? invited : '',
      connectsTo: link.peerName,
      surveyed: own && { owners: own.owners, ranges: own.ranges },
      strangers: (own ?? compared)?.strangers ?? [],
      differingRanges: compared?.differingRanges ?? [],
      hasPassword: this.#call.password !== '',
      volumeBytes,
      hasDeviceGrown: device !== undefined && isAttached(device) && resource.hasDeviceGrown,
      hasVolumeGrown: mounted && volumeBytes > this.#resizedToBytes,
      fileSystemErrors: mounted ? resource.fileSystemErrors : 0,
      volumeRoom: this.#volumeRoom.room,
      notesRoom: this.#notesRoom.room,
      countsUsage: /^[^#]*usage-count\s+(yes|ask)/m.test(
        textOf('/etc/drbd.d/global_common.conf') ?? '',
      ),
      successor: this.#call.successor,
    };
  }

  /** Only a status measures, since a measurement could keep the volume busy during a demotion. */
  #measureRoom(isMounted: boolean): void {
    if (!isMounted) this.#volumeRoom.forget();
    if (this.#invocation.action !== 'status') return;
    if (isMounted) void this.#volumeRoom.refresh();
    void this.#notesRoom.refresh();
  }

  async perform(step: DrbdStep, task: Task): Promise<DrbdFindings | undefined> {
    const [resource, { minor, directory }] = [this.#resource, this.#settings];
    if (!['raise-stamp', 'stall'].includes(step.kind)) this.#generation = undefined;
    switch (step.kind) {
      case 'start':
        return void writeFileSync(this.runningFile, '');
      case 'attach':
      case 'start-anew':
        this.#stamp.forget();
        await guardMountPoint(directory);
        return void (await resource.attach(step.kind === 'start-anew'));
      case 'connect':
        return void (await this.#connect(step.generation));
      case 'disconnect':
        return void (await resource.disconnect());
      case 'stall':
        writeFileSync(`${KOI_TELL}/stalled`, '', { mode: 0o600 });
        return void writeFileSync(`${dirname(KOI_TELL)}/ask/${basename(KOI_TELL)}`, '', {
          mode: 0o600,
        });
      case 'become-primary':
        await this.#requireLease(task);
        return void (await resource.becomePrimary(step.isForced));
      case 'mount':
        await this.#requireLease(task);
        return void (await mount(minor, directory));
      case 'thaw':
        return void (await waitAtMost(1_000, thaw(directory), () => {}));
      case 'take-down':
        return void (await this.#takeDown(step.action, task));
      case 'find-stamp':
        return void (await this.#stamp.find(this.#invocation.epoch));
      case 'raise-stamp':
        return void (await this.#stamp.raise(this.#invocation.epoch));
      case 'compare': {
        const comparesOn = resource.sockets;
        await resource.compare();
        return { comparesOn };
      }
      case 'mark-verified':
        return void (await resource.notes.change({ unverified: false }));
      case 'mark-stale':
        return void (await resource.notes.change({ stale: true }));
      case 'unmark-stale':
        return void (await resource.notes.change({ stale: false }));
      case 'mark-failed':
        return void (await resource.notes.offerFailedDisk());
      case 'mark-standby':
        return void (await resource.notes.change({ 'was-standby': true }));
      case 'note-rest':
        return void (await waitAtMost(1_000, resource.noteRest(), (error) =>
          this.#agent.log(messageOf(error)),
        ));
      case 'grow-volume':
        return void (await resource.grow());
      case 'grow-file-system':
        return void (await this.#growFileSystem());
    }
  }

  async dryRun(task: Task): Promise<void> {
    const { hosts, device, directory } = this.#settings;
    const refusal = objectionTo(this.#settings);
    if (refusal !== undefined) throw new Error(refusal);
    task.say(
      hosts.includes(this.#invocation.host)
        ? `koi mirrors ${device} between ${hosts.join(' and ')}, and the master mounts it on ${directory}`
        : `this host has no copy of ${directory}, and cannot become master`,
    );
  }

  get #device(): DeviceState | undefined {
    const { device, isOurs } = this.#resource.look();
    return isOurs ? device : undefined;
  }

  /**
   * Returns the current generation of the data. While the disks are paired, it is cached until the device's state or
   * the in-sync set changes. The set reveals a disconnection that was too short to be observed.
   */
  async #generationOf(device: DeviceState | undefined, timeout: Duration) {
    if (device === undefined || !isAttached(device)) return undefined;
    const { connection, role, disk, peerDisk, isFrozen } = device;
    const key = JSON.stringify([
      connection,
      role,
      disk,
      peerDisk,
      isFrozen,
      this.#invocation.inSync,
    ]);
    if (this.#generation?.key === key && isPaired(device)) return this.#generation.value;
    this.#generation = undefined;
    const asking = this.#resource.generation().then(({ current, base }) => {
      this.#generation = { key, value: { current, base } };
    });
    // The query fails if the disk fails just now. The next observation will show that.
    const log = (error: unknown) => this.#agent.log(messageOf(error));
    await waitAtMost(timeout, asking.catch(log), log);
    return this.#cachedGeneration(key);
  }

  #cachedGeneration(key: string): Generation | undefined {
    return this.#generation?.key === key ? this.#generation.value : undefined;
  }

  /**
   * Returns the number of the block that holds the stamp. The host keeps a copy of that number, because the cluster has
   * no stored value after the service is renamed.
   */
  async #stampBlock(): Promise<number | undefined> {
    const file = `${this.#resource.notes.folder}/block`;
    const [stored, kept] = [invitationIn(this.#invocation.value)?.block, textOf(file)];
    if (stored === undefined) return kept === undefined ? undefined : Number(kept);
    if (kept !== `${stored}\n`)
      await replaceDurably(file, `${stored}\n`).catch((error) => this.#agent.log(messageOf(error)));
    return stored;
  }

  /**
   * Asks koi-runner for a status, about once a second. A new invitation only arrives with a status, and nothing else
   * would request one.
   */
  #requestStatus(): void {
    if (now() - this.#askedAt < 900) return;
    this.#askedAt = now();
    this.#agent.askStatus();
  }

  #linkOf(generation: string): Link {
    const [invocation, volume] = [this.#invocation, this.#settings];
    return {
      own: invocation.members.find(({ name }) => name === invocation.host)?.address ?? '',
      peer: peerOf({ volume, invocation }).address,
      peerName: peerOf({ volume, invocation }).name,
      port: volume.port,
      secret: secretOf(this.#call.password, volume, generation),
    };
  }

  async #connect(generation: string): Promise<void> {
    const link = this.#linkOf(generation);
    if (isIP(link.own) === 0 || isIP(link.own) !== isIP(link.peer))
      throw new Error(
        `DRBD needs two IPv4 addresses or two IPv6 addresses, not "${link.own}" and "${link.peer}": ` +
          'set runner.address',
      );
    await this.#resource.connect(link);
  }

  async #requireLease(task: Task): Promise<void> {
    if (!(await task.hasLease())) throw new Error('the lease has expired');
  }

  /** Releases the volume by running the same script that does so after a lost lease. */
  async #takeDown(action: 'demote' | 'stop', task: Task): Promise<void> {
    await this.#stamp.settle(200);
    const { reason, timeLimit } = this.#invocation;
    const { minor, volume, device, directory } = this.#settings;
    const environment = {
      KOI_REASON: reason,
      KOI_TIME: `${Math.round(timeLimit)}`,
      KOI_SET_MINOR: `${minor}`,
      KOI_SET_VOLUME: volume,
      KOI_SET_DEVICE: device,
      KOI_SET_DIRECTORY: directory,
    };
    const words = [`${KOI_AGENT}/take-down`, action];
    const { succeeded, out, errors } = await runProgram('/bin/bash', words, { environment });
    if (out.trim() !== '') task.say(out.trim());
    this.#stamp.forget();
    if (!succeeded) throw new Error(`${directory} cannot be released: ${errors}`);
    if (action === 'stop') rmSync(this.runningFile, { force: true });
  }

  /** Starts resize2fs. That takes minutes on a large file system, so it continues in the background after the call. */
  async #growFileSystem(): Promise<void> {
    const before = this.#resizedToBytes;
    this.#resizedToBytes = this.#resource.volumeBytes;
    const growing = outputOf('resize2fs', [`/dev/drbd${this.#settings.minor}`]).catch(
      (error: Error) => {
        this.#resizedToBytes = before;
        throw new Error(`cannot grow the file system: ${error.message}`);
      },
    );
    await waitAtMost(1_000, growing, (error) => this.#agent.log(messageOf(error)));
  }
}
