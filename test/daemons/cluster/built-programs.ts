// The bundles that `npm run build` makes. Tests start these, because starting a program from its sources takes
// five times the CPU time.
import { fileURLToPath } from 'node:url';

function bundle(path: string): string {
  return fileURLToPath(new URL(`../../../services/${path}`, import.meta.url));
}

export const builtPrograms = {
  elector: bundle('elector/dist/koi-elector.js'),
  runner: bundle('runner/dist/koi-runner.js'),
  admin: bundle('admin-cli/dist/koi-admin.js'),
  setup: bundle('setup/dist/koi-setup.js'),
} as const;
