// Hands a DNS name back. Its records point to the primary, and stay without any program.
import type { Release } from './service-release.ts';

export const DNS: Release = {
  inspect: () => ({ units: [], places: {}, settings: {} }),
  release({ role, setting }) {
    const name = setting('name');
    const note = `koi no longer updates ${name}: raise its TTL, delete _koi.${name}, and revoke the key`;
    return Promise.resolve(role === 'primary' ? [note] : []);
  },
};
