// Runs Pacemaker with corosync on three hosts, at the default settings of both and without fencing.
// corosync locks its memory, but only with CAP_SYS_RESOURCE, which containers often lack. Without it, the memory that
// corosync has reserved and never used does not count.
import { once } from 'node:events';
import { existsSync } from 'node:fs';
import type { Duration } from '@koi/lib/base/time';
import type { TestNetwork } from '../daemons/cluster/test-network.ts';
import { SERVER_HOSTS } from './postgresql/managed-postgres.ts';

const PROGRAMS = ['/usr/sbin/corosync', '/usr/sbin/pacemakerd', '/usr/sbin/crm_mon'];
const PACKAGES = 'corosync pacemaker pacemaker-cli-utils';

/** Why Pacemaker cannot be measured on this machine; undefined if it can. */
export const missingPacemaker = PROGRAMS.every((program) => existsSync(program))
  ? undefined
  : `Pacemaker is not installed: apt-get install --no-install-recommends ${PACKAGES}`;

/** The longest time until all hosts are online on a busy machine. */
const PATIENCE: Duration = 120_000;

/** Each host sees a folder of its own here, which contains only an agent that does nothing. */
const AGENTS = '/usr/lib/ocf/resource.d/pacemaker';

/** A clone runs on every host, like a koi service. */
const RESOURCE = `<clone id="everywhere">
  <primitive id="web" class="ocf" provider="pacemaker" type="nothing">
    <operations><op id="status" name="monitor" interval="1s"/></operations>
  </primitive>
</clone>`;

/**
 * The first process of a host. Its parameters are corosync's configuration, Pacemaker's, and the state that crm_mon
 * shows for all hosts when the cluster is ready.
 */
const FIRST = `set -e
for folder in /run /dev/shm /var/lib/corosync /var/lib/pacemaker /var/log/pacemaker ${AGENTS}; do
  mount -t tmpfs tmpfs "$folder"
done
printf '#!/bin/sh\\necho "<resource-agent/>"\\n' >${AGENTS}/nothing
chmod +x ${AGENTS}/nothing
echo "$1" >/run/corosync.conf
mkdir /var/lib/pacemaker/cib
echo "$2" >/var/lib/pacemaker/cib/cib.xml
chown -R hacluster:haclient /var/lib/pacemaker
corosync -f -c /run/corosync.conf 2>/dev/null &
pacemakerd 2>/dev/null &
until crm_mon --one-shot 2>&1 | grep -qF "$3: [ ${SERVER_HOSTS.join(' ')} ]"; do sleep 1; done
echo ready
wait`;

/** Starts it with nothing to manage, or with a resource whose monitor runs each second. */
export async function openPacemaker(
  network: TestNetwork,
  isScripted: boolean,
): Promise<() => Promise<void>> {
  const configurations = [corosyncOf(network), pacemakerWith(isScripted ? RESOURCE : '')];
  const signal = AbortSignal.timeout(PATIENCE);
  const starts = SERVER_HOSTS.map(async (host) => {
    const { stdout } = network.start(
      host,
      'setpriv',
      '--pdeathsig',
      'KILL',
      'unshare',
      '--pid',
      '--ipc',
      '--mount-proc',
      '--fork',
      '--kill-child',
      'sh',
      '-c',
      FIRST,
      'sh',
      ...configurations,
      isScripted ? 'Started' : 'Online',
    );
    if (stdout !== null) await once(stdout, 'data', { signal });
  });
  await Promise.all(starts).catch((cause) => {
    throw new Error(`Pacemaker was not ready after ${PATIENCE / 1_000} s`, { cause });
  });
  // All processes end with the network.
  return async () => {};
}

function corosyncOf(network: TestNetwork): string {
  const nodes = SERVER_HOSTS.flatMap((host, index) => {
    const address = network.addressOf(host);
    return ['node {', `name: ${host}`, `nodeid: ${index + 1}`, `ring0_addr: ${address}`, '}'];
  });
  return [
    'totem {',
    'version: 2',
    '}',
    'quorum {',
    'provider: corosync_votequorum',
    '}',
    'nodelist {',
    ...nodes,
    '}',
  ].join('\n');
}

function pacemakerWith(resource: string): string {
  return `<cib validate-with="pacemaker-3.0" admin_epoch="0" epoch="1" num_updates="0">
  <configuration>
    <crm_config>
      <cluster_property_set id="properties">
        <nvpair id="fencing" name="stonith-enabled" value="false"/>
      </cluster_property_set>
    </crm_config>
    <nodes/>
    <resources>${resource}</resources>
    <constraints/>
  </configuration>
</cib>`;
}
