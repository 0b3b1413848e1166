// The data that all hostile peers of a real cluster share.
import type { TestCluster } from '../cluster/test-cluster.ts';
import type { TestPki } from '../cluster/test-pki.ts';
import type { HostileTally } from './hostile-tally.ts';
import type { LiveWitness } from './live-witness.ts';

export interface LiveStage {
  readonly cluster: TestCluster;
  readonly pki: TestPki;
  readonly tally: HostileTally;
  readonly wanted: () => boolean;
  readonly witness: LiveWitness;
  readonly seed: number;
}

/** The address of an elector. */
export function targetOf(
  cluster: TestCluster,
  host: string,
): { readonly host: string; readonly port: number } {
  const [address = '', port = ''] = cluster.address(host).split(':');
  return { host: address, port: Number(port) };
}
