// One host's half of a mirrored disk, together with its scripts. The primary writes each commit to both disks. Without
// its standby it stalls, reports that, and confirms commits only while the file `alone` exists (D16).
import { compareServiceData } from '@koi/lib/protocol/service-data';
import { EXIT } from '../../../services/agent/src/core/facts/move.ts';
import type { ScriptEnvironment } from '../../../services/runner/src/core/facts/effect.ts';
import type { AgentCall } from '../database/agent-words.ts';
import type { OnEnd, ServiceAgent } from '../database/sim-agent.ts';
import type { Timers } from '../simulation/pausable-timers.ts';
import type { Simulation } from '../simulation/simulation.ts';

/** The time between two commits. */
const WRITES_EVERY = 20;
/** How long a standby has to be connected until it has the primary's data. */
const COPY_TAKES = 100;
/** How long writes wait before the primary reports a stall, and the time between two such reports. */
const STALLED_AFTER = 300;
const TELLS_EVERY = 1_000;

export interface MirrorMachine {
  readonly name: string;
  readonly servers: Timers;
}

export interface MirrorWorld {
  readonly sim: Simulation;
  /** Returns the standby that is connected to this primary, if there is one. */
  standbyOf(primary: SimMirror): SimMirror | undefined;
  /** Notes that the primary has confirmed its last record. */
  confirm(primary: SimMirror): void;
  /** Checks that a new primary has every confirmed commit. */
  checkPromotion(primary: SimMirror): void;
}

export class SimMirror implements ServiceAgent {
  askStatus: ServiceAgent['askStatus'] = () => {};
  readonly name: string;
  readonly machine: MirrorMachine;
  /** The positions of the records on its disk. */
  records: string[] = [];
  /** Whether the last attempt to write was confirmed. */
  isConfirming = false;
  readonly #world: MirrorWorld;
  #role: 'stopped' | 'standby' | 'primary' = 'stopped';
  /** The epoch of its own promotion, or that of the primary which it follows. 0: it follows nobody. */
  #epoch = 0;
  #hasAloneFile = false;
  /** The standby that has all records of this primary. */
  #replica: SimMirror | undefined;
  #connectedFor = 0;
  #waitsFor = 0;
  /** Ends the script that waits for the next confirmed commit. */
  #onCommit: (() => void) | undefined;
  #stopWriting = () => {};

  constructor(name: string, machine: MirrorMachine, world: MirrorWorld) {
    this.name = name;
    this.machine = machine;
    this.#world = world;
  }

  get isWritable(): boolean {
    return this.#role === 'primary';
  }

  get position(): string {
    return this.records.at(-1) ?? '0';
  }

  follows(primary: SimMirror): boolean {
    return this.#role === 'standby' && this.#epoch === primary.#epoch;
  }

  keepAlone(exists: boolean): void {
    if (exists !== this.#hasAloneFile)
      this.#world.sim.say(this.name, `its mirror may ${exists ? '' : 'no longer '}write alone`);
    this.#hasAloneFile = exists;
  }

  call({ action, environment }: AgentCall, onEnd: OnEnd): () => void {
    if (action === 'start' && this.#role === 'stopped') this.#become('standby');
    if (action === 'stop') this.#become('stopped');
    if (action === 'promote') this.#promote(environment, onEnd);
    else if (action === 'demote') this.#demote(environment, onEnd);
    else {
      if (this.#role === 'standby')
        this.#epoch = environment.seal ? 0 : (environment.masterEpoch ?? 0);
      if (action === 'status') this.#status(environment, onEnd);
      else onEnd(EXIT.ok, {});
    }
    return () => {
      this.#onCommit = undefined;
    };
  }

  kill(): void {
    this.#become('stopped');
  }

  crash(): void {
    this.kill();
    this.#hasAloneFile = false;
  }

  #become(role: 'stopped' | 'standby' | 'primary', epoch = 0): void {
    this.#stopWriting();
    this.#role = role;
    this.#epoch = epoch;
    this.#replica = undefined;
    this.#connectedFor = 0;
    this.#waitsFor = 0;
    this.isConfirming = false;
  }

  /** Like mounting a file system, a promotion ends only after a write. */
  #promote({ epoch, inSync }: ScriptEnvironment, onEnd: OnEnd): void {
    if (compareServiceData(this.position, inSync?.needed?.data ?? '0') < 0) {
      onEnd(EXIT.declined, { declined: 'the other host has more data' });
      return;
    }
    this.#become('primary', epoch);
    this.#world.checkPromotion(this);
    // A stall may make this host the only member. With position 0 it could never seal after that (D8).
    if (this.records.length === 0) this.records.push(`${epoch}.1`);
    this.#onCommit = () => onEnd(EXIT.ok, {});
    this.#writeLater();
  }

  /** Like unmounting a file system, a planned demotion needs a last write. */
  #demote({ reason }: ScriptEnvironment, onEnd: OnEnd): void {
    if (this.#role === 'primary' && reason !== 'lost-lease') {
      this.#onCommit = () => {
        this.#become('standby');
        onEnd(EXIT.ok, { replication: { position: this.position } });
      };
      return;
    }
    if (this.#role === 'primary') this.#become('standby');
    onEnd(EXIT.ok, {});
  }

  #status({ seal, inSync }: ScriptEnvironment, onEnd: OnEnd): void {
    const { position: data } = this;
    if (this.#role === 'stopped') {
      onEnd(EXIT.stopped, {});
    } else if (this.#role === 'standby') {
      onEnd(EXIT.standby, { data, replication: seal ? { position: data } : {} });
    } else {
      const replicas = this.#replica === undefined ? [] : [this.#replica.name];
      const isInForce = inSync?.next.every((host) => [this.name, ...replicas].includes(host));
      const inForce = isInForce ? (inSync?.number ?? 0) : 0;
      onEnd(EXIT.promoted, { data, replication: { commits: 'available', replicas, inForce } });
    }
  }

  #writeLater(): void {
    this.#stopWriting = this.machine.servers.after(WRITES_EVERY, () => {
      this.#writeLater();
      this.#reviewStandby();
      this.isConfirming = this.#replica !== undefined || this.#hasAloneFile;
      if (this.isConfirming) this.#commit();
      else this.#wait();
    });
  }

  /** Copies the data to a standby that has connected, and asks for a status when it has them. */
  #reviewStandby(): void {
    const standby = this.#world.standbyOf(this);
    this.#connectedFor = standby === undefined ? 0 : this.#connectedFor + WRITES_EVERY;
    const replica = this.#connectedFor >= COPY_TAKES ? standby : undefined;
    if (replica === this.#replica) return;
    this.#replica = replica;
    if (replica === undefined) return;
    replica.records = [...this.records];
    this.askStatus();
  }

  #commit(): void {
    const record = `${this.#epoch}.${this.records.length + 1}`;
    this.records.push(record);
    this.#replica?.records.push(record);
    this.#world.confirm(this);
    this.#waitsFor = 0;
    const onCommit = this.#onCommit;
    this.#onCommit = undefined;
    onCommit?.();
  }

  #wait(): void {
    this.#waitsFor += WRITES_EVERY;
    if (this.#waitsFor % TELLS_EVERY === STALLED_AFTER) this.askStatus(true);
  }
}
