// Keeps the masters' manifests in memory, for their standbys to compare with. The core does not know of them.
import type {
  GetManifestRequest,
  KeepManifestRequest,
} from '@koi/gen/koi/runner/v1/manifest_service_pb';
import type { Clock, Duration, Instant } from '@koi/lib/base/time';
import * as w from '@koi/lib/rpc/wire-table';
import { type CallContext, requireName } from '@koi/lib/server/caller';

/** A master confirms its manifests every ten seconds. */
const CONFIRMED_FOR: Duration = 30_000;

/** The limits for all manifests together. Beyond them, the least recently confirmed one is dropped. */
const KEPT_MAX = 1_024;
const KEPT_BYTES_MAX = 16 * 1_024 ** 2;

const digestCodec = w.checked((text) => /^[\da-f]{64}$/.test(text), 'is not a SHA-256 digest');

interface KeptManifest {
  readonly digest: string;
  readonly manifest: Uint8Array;
  readonly unlikeHost: string;
  readonly confirmedAt: Instant;
}

type Fields<Request> = Omit<Request, '$typeName'>;

/** Creates the gRPC service in which masters store their manifests, and from which standbys fetch them. */
export function createManifests(clock: Pick<Clock, 'now'>) {
  /** By host and service, in the order of their last confirmation. */
  const kept = new Map<string, KeptManifest>();
  const keyOf = ({ host, service }: Pick<GetManifestRequest, 'host' | 'service'>) =>
    `${w.name.fromWire(host, 'host')} ${w.serviceName.fromWire(service, 'service')}`;
  const isRecent = ({ confirmedAt }: KeptManifest) => clock.now() - confirmedAt <= CONFIRMED_FOR;

  function makeRoom(): void {
    let bytes = [...kept.values()].reduce((sum, { manifest }) => sum + manifest.length, 0);
    for (const [key, one] of kept) {
      if (isRecent(one) && bytes <= KEPT_BYTES_MAX && kept.size <= KEPT_MAX) return;
      kept.delete(key);
      bytes -= one.manifest.length;
    }
  }

  return {
    async keepManifest(request: Fields<KeepManifestRequest>, { caller }: CallContext) {
      const key = keyOf(request);
      requireName(caller, 'runner', request.host);
      const digest = digestCodec.fromWire(request.digest, 'digest');
      const unlikeHost = request.unlikeHost && w.name.fromWire(request.unlikeHost, 'unlike_host');
      const stored = kept.get(key);
      kept.delete(key);
      const manifest = stored?.digest === digest ? stored.manifest : request.manifest.slice();
      if (manifest.length > 0)
        kept.set(key, { digest, manifest, unlikeHost, confirmedAt: clock.now() });
      makeRoom();
      return { kept: kept.has(key) };
    },
    async getManifest(request: Fields<GetManifestRequest>) {
      const found = kept.get(keyOf(request));
      if (found === undefined || !isRecent(found)) return {};
      const { digest, manifest, unlikeHost } = found;
      return { digest, unlikeHost, ...(!request.knownDigests.includes(digest) && { manifest }) };
    },
  };
}
