// Carries manifests from a master to its standbys. The hosts need no connection to each other for that: the master
// gives them to all electors, and a standby asks one after the other.
import { ManifestService } from '@koi/gen/koi/runner/v1/manifest_service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import type { Duration } from '@koi/lib/base/time';
import type { Survey } from '@koi/lib/installation/survey';
import { SideConnection, type SideOptions } from '@koi/lib/rpc/side-connection';
import type { MasterManifest } from './survey-order.ts';

const CALL_MAX: Duration = 10_000;

type Manifest = Pick<Survey, 'digest' | 'manifest'>;

export class ManifestExchange {
  readonly #connections: readonly SideConnection<typeof ManifestService>[];
  readonly #onError: (text: string) => void;

  constructor(electors: readonly SideOptions[], onError: (text: string) => void) {
    this.#connections = electors.map((one) => new SideConnection(ManifestService, one));
    this.#onError = onError;
  }

  /** Gives this host's manifest to each elector that lacks it, and confirms it to the others. */
  async offer(service: string, { manifest, ...about }: MasterManifest): Promise<void> {
    const offers = this.#reached().map((connection) =>
      connection
        .call(CALL_MAX, async (client, signal) => {
          const { kept } = await client.keepManifest({ ...about, service }, { signal });
          if (!kept) await client.keepManifest({ ...about, service, manifest }, { signal });
        })
        .catch((error) =>
          this.#onError(
            `could not send the file list of the service ${service} to an elector: ${messageOf(error)}`,
          ),
        ),
    );
    await Promise.all(offers);
  }

  /**
   * Returns a master's current manifest, or undefined if no elector has it. One in `known` is not transferred again.
   */
  async fetch(
    host: string,
    service: string,
    known: readonly Manifest[],
  ): Promise<MasterManifest | undefined> {
    const request = { host, service, knownDigests: known.map(({ digest }) => digest) };
    for (const connection of this.#reached()) {
      const answer = await connection
        .call(CALL_MAX, (client, signal) => client.getManifest(request, { signal }))
        .catch((error) =>
          this.#onError(
            `could not fetch the list of ${service}'s files from an elector: ${messageOf(error)}`,
          ),
        );
      if (!answer?.digest) continue;
      const { digest, manifest } = known.find((one) => one.digest === answer.digest) ?? answer;
      return { host, digest, manifest, unlikeHost: answer.unlikeHost };
    }
    return undefined;
  }

  close(): void {
    for (const connection of this.#connections) connection.close();
  }

  #reached() {
    return this.#connections.filter((connection) => connection.isReached());
  }
}
