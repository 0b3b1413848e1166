// Hands a DNS name back. Its records point to the primary, and stay without any program.
import { describeMovingAddress, type Release } from './service-release.ts';

export const DNS: Release = {
  runsOn: 'nowhere',
  describe: ({ primary }) => [`the name stays on ${primary}, and no longer moves`],
  describeStaying: describeMovingAddress,
  inspect: () => ({ units: [], places: {}, settings: {} }),
  release({ role, setting }) {
    const name = setting('name');
    const note = `koi no longer updates ${name}: raise its TTL, delete _koi.${name}, and revoke the key`;
    return Promise.resolve(role === 'primary' ? [note] : []);
  },
};
