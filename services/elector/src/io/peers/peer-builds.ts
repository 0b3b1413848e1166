// Remembers which build of koi each connected daemon has, for `koi-admin get-cluster`.
import { formatIdentity, type Identity } from '@koi/lib/base/identity';
import { BUILD, type Build } from '@koi/lib/base/version';
import type { OutdatedPeers } from './outdated-peers.ts';

/** A build is only shown, so a longer text is cut instead of refused. */
const TEXT_MAX = 64;

/** The builds that daemons have named in their hellos. Each is forgotten with its stream. */
export class PeerBuilds {
  /** By stream, oldest first. */
  readonly #builds = new Map<object, Build & { readonly identity: string }>();
  readonly #outdated: OutdatedPeers | undefined;

  /** `name`: that of this elector, whose build is always known. */
  constructor(name: string, outdated?: OutdatedPeers) {
    this.#outdated = outdated;
    this.add(this, { role: 'elector', name }, BUILD);
  }

  add(stream: object, daemon: Identity, { version, commit }: Build): void {
    const cut = (text: string) => text.slice(0, TEXT_MAX).toWellFormed();
    const identity = formatIdentity(daemon);
    this.#builds.set(stream, { identity, version: cut(version), commit: cut(commit) });
  }

  remove(stream: object): void {
    this.#builds.delete(stream);
  }

  /** Returns the build on the daemon's newest stream: during an upgrade, the old process may still have one too. */
  of(daemon: Identity): Build | undefined {
    const wanted = formatIdentity(daemon);
    const found = [...this.#builds.values()].findLast(({ identity }) => identity === wanted);
    return found
      ? { version: found.version, commit: found.commit }
      : this.#outdated?.buildOf(daemon);
  }
}
