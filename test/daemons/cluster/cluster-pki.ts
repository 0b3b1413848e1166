// Makes the certificates of a test cluster: one for each host, and one for the test.
import { basename, join } from 'node:path';
import type { DialTls } from '@koi/lib/tls/tls-dial';
import { readTlsMaterial } from '@koi/lib/tls/tls-files';
import { makeTestPki, type TestPki } from './test-pki.ts';

/** The test's name as an administrator. */
export const TESTER = 'tester';

/** Makes a CA with the name of the directory, a certificate for each host, and one for the test. */
export function clusterPki(directory: string, hosts: readonly string[]): Promise<TestPki> {
  const nodes = hosts.map((name) => ({ name, roles: ['elector', 'runner'] as const }));
  const tester = { name: TESTER, roles: ['admin'] as const };
  return makeTestPki(join(directory, 'tls'), basename(directory), [...nodes, tester]);
}

/** The TLS settings with which the test connects to an elector. */
export function testerDial(
  pki: TestPki | undefined,
  cluster: string,
): (elector: string) => DialTls | undefined {
  if (pki === undefined) return () => undefined;
  return (name) => ({
    cluster,
    // Read for each connection, because a test may renew it.
    material: () => readTlsMaterial(pki.tlsOf(TESTER), cluster),
    expected: { role: 'elector', name },
  });
}
