// Connects several elector cores by a simulated network with one clock, for tests of elections. The full simulation,
// with faults of every kind, is in `test/sim`.
import type { Instant } from '@koi/lib/base/time';
import { Driver, EMPTY, optionsFor } from './elector-core.fixture.ts';
import type { Effect } from './facts/effect.ts';
import type { ElectorOptions } from './facts/options.ts';

interface Delivery {
  readonly at: Instant;
  readonly order: number;
  readonly run: () => void;
}

export class Network {
  readonly drivers = new Map<string, Driver>();
  readonly down = new Set<string>();
  readonly #cuts = new Set<string>();
  readonly #paused = new Set<string>();
  #queue: Delivery[] = [];
  #order = 0;
  now: Instant;
  /** The delay of a message in one direction, in milliseconds. */
  delay = 3;
  /** The number of messages that electors have sent each other. */
  sent = 0;
  /** The moments when more than one elector had a valid leader's lease. */
  readonly doubleLeaders: Instant[] = [];

  readonly #changes: Partial<ElectorOptions>;

  constructor(count: number, changes: Partial<ElectorOptions> = {}, now: Instant = 0) {
    this.#changes = changes;
    this.now = now;
    for (const { name } of optionsFor('a', count).electors) this.#start(name, count);
  }

  #start(name: string, count: number, record = EMPTY, changes = this.#changes): void {
    const options = { ...optionsFor(name, count), ...changes };
    this.drivers.set(name, new Driver(options, record, this.now));
    for (const other of this.names()) {
      if (other === name) continue;
      this.#connect(name, other);
      this.#connect(other, name);
    }
  }

  names(): string[] {
    return [...this.drivers.keys()].filter((name) => !this.down.has(name));
  }

  #connect(from: string, to: string): void {
    this.#later(this.delay, () => this.#feed(from, { kind: 'peer-connected', peer: to }));
  }

  #later(delay: number, run: () => void): void {
    this.#order += 1;
    this.#queue.push({ at: this.now + delay, order: this.#order, run });
  }

  #feed(name: string, input: Parameters<Driver['step']>[0]): void {
    const driver = this.drivers.get(name);
    if (driver === undefined || this.down.has(name)) return;
    if (this.#paused.has(name)) {
      this.#later(1, () => this.#feed(name, input));
      return;
    }
    this.#act(name, driver.step(input, this.now));
  }

  #act(name: string, effects: readonly Effect[]): void {
    for (const effect of effects) {
      if (effect.kind !== 'send' || this.#cuts.has(`${name}>${effect.to}`)) continue;
      const { to, message } = effect;
      this.sent += 1;
      this.#later(this.delay, () => this.#feed(to, { kind: 'message', from: name, message }));
    }
  }

  kill(name: string): void {
    this.down.add(name);
    for (const other of this.names()) this.#feed(other, { kind: 'peer-lost', peer: name });
  }

  /** Starts a new process with the same disk, perhaps with another configuration. */
  restart(name: string, changes = this.#changes): void {
    const old = this.drivers.get(name);
    if (old === undefined) return;
    this.kill(name);
    this.down.delete(name);
    this.#start(name, old.options.electors.length, old.disk, changes);
  }

  pause(name: string): void {
    this.#paused.add(name);
  }

  /** Continues a paused elector. The first thing that it notices is the time. */
  wake(name: string): void {
    this.#paused.delete(name);
    this.#feed(name, { kind: 'time' });
  }

  cut(a: string, b: string): void {
    this.#cuts.add(`${a}>${b}`).add(`${b}>${a}`);
  }

  /** Nobody can open a stream to this elector, while its own streams work. */
  closePort(name: string): void {
    for (const other of this.names())
      if (other !== name) this.#feed(other, { kind: 'peer-lost', peer: name });
  }

  openPort(name: string): void {
    for (const other of this.names()) if (other !== name) this.#connect(other, name);
  }

  isolate(name: string): void {
    for (const other of this.drivers.keys()) if (other !== name) this.cut(name, other);
  }

  heal(): void {
    this.#cuts.clear();
  }

  run(duration: number): void {
    const end = this.now + duration;
    for (let count = 0; count < 1_000_000; count += 1) {
      const next = this.#nextEvent();
      if (next > end) break;
      this.now = next;
      this.#happen();
      if (this.leaders().length > 1) this.doubleLeaders.push(this.now);
    }
    this.now = end;
  }

  #nextEvent(): Instant {
    let next = Math.min(...this.#queue.map(({ at }) => at));
    for (const name of this.names()) {
      if (this.#paused.has(name)) continue;
      next = Math.min(next, this.drivers.get(name)?.core.deadline ?? next);
    }
    return Math.max(next, this.now);
  }

  #happen(): void {
    const due = this.#queue.filter(({ at }) => at <= this.now).sort((a, b) => a.order - b.order);
    this.#queue = this.#queue.filter(({ at }) => at > this.now);
    for (const delivery of due) delivery.run();
    for (const name of this.names()) {
      const driver = this.drivers.get(name);
      if (driver === undefined || this.#paused.has(name) || driver.core.deadline > this.now)
        continue;
      this.#act(name, driver.step({ kind: 'time' }, this.now));
    }
  }

  /** The electors that consider themselves leader. A paused one counts only after it has woken up. */
  leaders(): string[] {
    return this.names().filter(
      (name) => !this.#paused.has(name) && this.drivers.get(name)?.core.role === 'leader',
    );
  }

  core(name: string) {
    return this.driver(name).core;
  }

  driver(name: string): Driver {
    const driver = this.drivers.get(name);
    if (driver === undefined) throw new Error(`no elector ${name}`);
    return driver;
  }
}
