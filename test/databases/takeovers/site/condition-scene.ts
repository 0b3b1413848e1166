// What the conditions of one combination work with. It remembers how to lift them.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Session } from './server-access.ts';
import type { TakeoverSite } from './takeover-site.ts';
import { within } from './wait-for.ts';

const LIFT_MAX: Duration = 5_000;

/** Brings a condition about on these hosts, and returns when it is in force. */
export type Begin = (scene: ConditionScene, hosts: readonly string[]) => Promise<void>;

export class ConditionScene {
  readonly site: TakeoverSite;
  readonly primary: string;
  readonly #lifts: (() => unknown)[] = [];
  readonly #slowedDown = new Set<number>();

  constructor(site: TakeoverSite, primary: string) {
    this.site = site;
    this.primary = primary;
  }

  /** Runs statements in an administrator's session, which stays open. */
  async hold(host: string, ...statements: readonly string[]): Promise<Session> {
    const session = await this.site.connect(host);
    this.atLift(() => session.close());
    for (const statement of statements) await session.ask(statement);
    return session;
  }

  /** Begins a statement without waiting for it. The failure may end it. */
  async begin(host: string, statement: string): Promise<void> {
    const session = await this.hold(host);
    session.ask(statement).catch((error) => this.site.note(`${statement}: ${messageOf(error)}`));
  }

  /** Changes a running server. If it is down at the end, it has forgotten the change anyway. */
  async change(hosts: readonly string[], statement: string, undo: string): Promise<void> {
    for (const host of hosts) {
      await this.site.ask(host, statement);
      this.atLift(() =>
        within(LIFT_MAX, undo, this.site.ask(host, undo)).catch((error) =>
          this.site.note(`${undo} on ${host}: ${messageOf(error)}`),
        ),
      );
    }
  }

  /** Delays each of these system calls of a process, as a slow disk would. */
  async slowDown(id: number, call: 'pread64' | 'pwrite64', delay: Duration): Promise<void> {
    // Two conditions may slow the same process down, and it can have only one tracer.
    if (this.#slowedDown.has(id)) return;
    this.#slowedDown.add(id);
    const injection = `inject=${call}:delay_enter=${delay * 1_000}`;
    const words = ['-o', '/dev/null', '-e', `trace=${call}`, '-e', injection, '-p', `${id}`];
    const tracer = spawn('strace', words, { stdio: ['ignore', 'ignore', 'pipe'] });
    const ended = once(tracer, 'exit');
    this.atLift(() => {
      tracer.kill();
      return within(LIFT_MAX, 'the end of strace', ended);
    });
    const [said] = await once(tracer.stderr, 'data');
    if (!`${said}`.includes('attached')) throw new Error(`${said}`);
  }

  atLift(lift: () => unknown): void {
    this.#lifts.unshift(lift);
  }

  async lift(): Promise<void> {
    for (const lift of this.#lifts.splice(0)) await lift();
  }
}
