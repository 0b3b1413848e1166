// P14: refuses the daemons of hosts that were removed, and of machines that were replaced.
import type { ChangeSignal } from '@koi/lib/base/change-signal';
import { deepEqual } from '@koi/lib/base/deep-equal';
import { isExcluded } from '@koi/lib/protocol/exclusion';
import { type KoiError, koiError } from '@koi/lib/rpc/errors';
import type { Caller } from '@koi/lib/server/caller';
import type { Elector } from '../../core/elector.ts';
import type { Body } from '../../core/facts/message.ts';
import type { PeerLink } from './peer-link.ts';

type Core = Pick<Elector, 'exclusions' | 'hasCommitted'>;

/** How the paths of the runners' methods begin. */
const RUNNER_SERVICES = '/koi.runner.';

/** Judges callers and called electors by the exclusions in this elector's charter. */
export class ExcludedHosts {
  readonly #core: Core;
  readonly #electors: readonly string[];

  /** `electors`: the names in the elector list. */
  constructor(core: Core, electors: readonly string[]) {
    this.#core = core;
    this.#electors = electors;
  }

  /** Returns why a caller may not use the method with this path, or undefined if it may. */
  objectionToCall({ identities, key }: Caller, path: string): KoiError | undefined {
    const host = identities.find(({ role }) => role === 'runner' || role === 'elector')?.name;
    if (host === undefined || key === undefined) return undefined;
    if (path.startsWith(RUNNER_SERVICES) && this.#isRemoved(host)) return this.#removal(host);
    const text = this.objectionToKey(host, key);
    return text === undefined ? undefined : this.#refusal(text);
  }

  /**
   * Returns why the machine with this key does not count as the host, or undefined if it does. While the name is
   * excluded too, the elector list decides about its vote, since a leaving elector votes until all lists have changed.
   */
  objectionToKey(host: string, key: string): string | undefined {
    if (this.#isRemoved(host) || !isExcluded(this.#core.exclusions, host, key)) return undefined;
    return (
      `it has the key of an earlier machine named ${host}, which was replaced: keep it switched off, ` +
      `or run \`koi-setup add-host ${host}=ADDRESS\` to use it instead of the new machine`
    );
  }

  /** Throws if a runner's name is excluded. Without certificates, only its hello has that name. */
  checkRunner(name: string): void {
    if (this.#isRemoved(name)) throw this.#removal(name);
  }

  /**
   * Throws at the message of a removed elector that is no longer listed. P12 needs it to store a charter without its
   * name first, so it is refused only once it has done that.
   */
  checkElector(name: string, body: Body): void {
    if (!this.#isRemoved(name) || this.#electors.includes(name)) return;
    const { electors = [name], exclusions = [] } = (body.kind === 'hello' && body.charter) || {};
    if (body.kind === 'stored' || (!electors.includes(name) && isExcluded(exclusions, name)))
      throw this.#removal(name);
  }

  /** Reopens the stream to an elector whenever its exclusions change, since a key is checked only at the start. */
  async renewLinks(
    links: readonly Pick<PeerLink, 'peer' | 'renew'>[],
    changes: Pick<ChangeSignal, 'watch'>,
    ended: AbortSignal,
  ): Promise<void> {
    let before = this.#core.exclusions;
    for await (const _ of changes.watch(ended)) {
      const now = this.#core.exclusions;
      for (const link of links) {
        const [old, present] = [before, now].map((all) =>
          all.filter(({ host }) => host === link.peer),
        );
        if (!deepEqual(old, present) && !this.#isRemoved(link.peer)) void link.renew();
      }
      before = now;
    }
  }

  #isRemoved(name: string): boolean {
    return isExcluded(this.#core.exclusions, name);
  }

  #removal(name: string): KoiError {
    const remedy = `to admit it again, run \`koi-setup add-host ${name}\`, with --vote if it should vote`;
    return this.#refusal(`${name} has been removed from the cluster: ${remedy}`);
  }

  /** A follower may have missed an admission, so only the leader's refusal makes a runner stop. */
  #refusal(text: string): KoiError {
    return koiError(this.#core.hasCommitted ? 'HOST_EXCLUDED' : 'PERMISSION_DENIED', text);
  }
}
