// Finds the bundles of the other programs that koi-admin starts.
import { existsSync } from 'node:fs';
import { fileURLToPath } from 'node:url';

/** In an installed package, or in a source checkout. Undefined: it is missing. */
export function findProgram(name: 'runner' | 'setup'): string | undefined {
  return [
    `./koi-${name}.js`,
    `../../${name}/dist/koi-${name}.js`,
    `../../../${name}/dist/koi-${name}.js`,
  ]
    .map((path) => fileURLToPath(new URL(path, import.meta.url)))
    .find((path) => existsSync(path));
}
