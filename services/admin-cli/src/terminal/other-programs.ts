// Finds the bundles of the other programs that koi-admin starts.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/**
 * Returns the path of the JavaScript bundle of koi-runner or koi-setup, in an installed package or a source checkout.
 * Undefined if it is missing.
 */
export function findProgram(name: 'runner' | 'setup'): string | undefined {
  return [
    `./koi-${name}.js`,
    `../../${name}/dist/koi-${name}.js`,
    `../../../${name}/dist/koi-${name}.js`,
  ]
    .map((path) => fileURLToPath(new URL(path, import.meta.url)))
    .find((path) => existsSync(path));
}
