// R7: connects the agents by gRPC, with the certificates of their runners.
import { existsSync, watchFile } from 'node:fs';
import { isIPv6 } from 'node:net';
import { type CopyRequest, FilesService } from '@koi/gen/koi/files/v1/files_service_pb';
import { messageOf } from '@koi/lib/base/caught-error';
import { rawOf } from '@koi/lib/base/raw-path';
import type { Duration } from '@koi/lib/base/time';
import { Connection } from '@koi/lib/rpc/client-connection';
import { koiError } from '@koi/lib/rpc/errors';
import { type Caller, mayActAs } from '@koi/lib/server/caller';
import { createServer, type Listener, listen } from '@koi/lib/server/server';
import { readTlsMaterial, TlsFileError, type TlsMaterial } from '@koi/lib/tls/tls-files';
import type { Member } from '../core/facts/invocation.ts';
import { writtenAt } from '../io/owned-files.ts';
import type { HostFiles } from './host-files.ts';
import { type MasterFiles, refusal } from './master-files.ts';
import type { Chunks } from './rsync.ts';

const CONNECTS_WITHIN: Duration = 3_000;

/** More often than the daemons look, since `replace-ca` waits only for those. */
const TLS_POLL_EVERY: Duration = 1_000;

const NO_CERTIFICATES =
  "koi cannot copy files without the cluster's certificates: set tls in koi.yaml, as koi-setup init does";

async function* dataOf(requests: AsyncIterator<CopyRequest>): Chunks {
  for (let next = await requests.next(); !next.done; next = await requests.next())
    yield next.value.data;
}

export class Transport {
  readonly #host: HostFiles;
  readonly #master: () => MasterFiles | undefined;
  readonly #cluster = process.env['KOI_CLUSTER'] ?? '';
  #tls: { readonly dates: string; readonly material: TlsMaterial } | undefined;
  #onRenewal = (_material: TlsMaterial): void => {};
  #listener: Listener | undefined;

  constructor(host: HostFiles, master: () => MasterFiles | undefined) {
    this.#host = host;
    this.#master = master;
    // A listener must stop trusting a retired CA even while nothing checks the service.
    const { KOI_TLS_CA: ca, KOI_TLS_CERTIFICATE: certificate } = process.env;
    for (const file of [ca, certificate])
      if (file)
        watchFile(file, { interval: TLS_POLL_EVERY, persistent: false }, () => this.#renew());
  }

  /** Returns the certificates, which it reads again after a renewal. Throws if there are none. */
  readonly certificates = (): TlsMaterial => {
    const { KOI_TLS_CA: ca, KOI_TLS_CERTIFICATE: certificate, KOI_TLS_KEY: key } = process.env;
    if (!ca || !certificate || !key) throw new Error(NO_CERTIFICATES);
    const dates = [ca, certificate, key].map(writtenAt).join();
    if (this.#tls?.dates !== dates) {
      this.#tls = { dates, material: readTlsMaterial({ ca, certificate, key }, this.#cluster) };
      this.#onRenewal(this.#tls.material);
    }
    return this.#tls.material;
  };

  #renew(): void {
    try {
      this.certificates();
    } catch (error) {
      // The files may be half replaced. If they stay wrong, the next check reports it.
      if (!(error instanceof TlsFileError)) throw error;
    }
  }

  /** Listens, unless it does already. A standby does so too, so that a taken port shows before its promotion. */
  async listen(port: number): Promise<void> {
    const current = this.certificates();
    if (this.#listener?.port === port) return;
    await this.#listener?.destroy();
    this.#listener = undefined;
    const onChange = (listener: (material: TlsMaterial) => void) => {
      this.#onRenewal = listener;
    };
    const tls = { cluster: this.#cluster, current, onChange };
    const server = createServer({ tls });
    server.add(FilesService, {
      listChanges: async (request, { caller }) => {
        const { master, standby } = this.#admit(caller);
        return await master.listChanges(standby, request);
      },
      copy: (requests, { caller }) => this.#copy(requests[Symbol.asyncIterator](), caller),
      confirmChanges: async ({ epoch, paths }, { caller }) => ({
        changed: await this.#admit(caller).master.confirmChanges(Number(epoch), paths.map(rawOf)),
      }),
    });
    const everywhere = existsSync('/proc/net/if_inet6') ? '[::]' : '0.0.0.0';
    this.#listener = await listen(server, `${everywhere}:${port}`).catch((cause) => {
      throw new Error(`${messageOf(cause)}. Each service that copies files needs its own port`, {
        cause,
      });
    });
  }

  async dial({ name, address }: Member, port: number, signal: AbortSignal): Promise<Connection> {
    const expected = { role: 'runner', name } as const;
    const material = this.certificates();
    const tls = { cluster: this.#cluster, material: () => material, expected };
    const target = `${isIPv6(address) ? `[${address}]` : address}:${port}`;
    return await Connection.dial(target, { tls, signal, within: CONNECTS_WITHIN }).catch(
      (cause) => {
        const remedy = `The hosts must be able to reach each other on port ${port}`;
        throw new Error(`cannot connect to ${name}: ${messageOf(cause)}. ${remedy}`, { cause });
      },
    );
  }

  /** A witness or a removed host has a runner's certificate too. */
  #admit(caller: Caller) {
    const { members, host } = this.#host.invocation;
    const standby = members.find(({ name }) => mayActAs(caller, 'runner', name))?.name;
    if (standby === undefined)
      throw koiError('PERMISSION_DENIED', `${host} does not recognize this host as a runner`);
    const master = this.#master();
    if (master === undefined) throw refusal(`${host} has not promoted this service`);
    return { master, standby };
  }

  async *#copy(requests: AsyncIterator<CopyRequest>, caller: Caller) {
    const { master } = this.#admit(caller);
    const first = await requests.next();
    if (first.done) return;
    const { epoch, directory } = first.value;
    for await (const data of master.copy(Number(epoch), rawOf(directory), dataOf(requests)))
      yield { data };
  }
}
