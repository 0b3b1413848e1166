// Recognises koi's own agents in the digests that a runner reports. A core cannot hash, so their digests stand here.

/** By name, the digest of each agent whose data koi knows: it replicates them, or the service has none. */
export const KNOWN_AGENTS = {
  command: '5d34',
  dns: 'dd75',
  drbd: 'cf52',
  files: '3d7d',
  mariadb: 'e08f',
  mysql: '4300',
  pgbouncer: '94ba',
  postgresql: 'a478',
  redis: '34fb',
  'systemd-timer': '21c1',
  'systemd-unit': '3046',
  'virtual-ip': '1267',
} as const;

/** Whether a service with these digests may keep data of which koi knows nothing, as a user's scripts may. */
export function hasUnknownData(digests = ''): boolean {
  return !Object.values(KNOWN_AGENTS).some((digest) => digests.startsWith(`agent=${digest}`));
}
