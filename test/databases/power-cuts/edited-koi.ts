// Builds production code with the edits of a mutant. An edit that no longer fits the sources is an error.
import { cpSync, mkdtempSync, rmSync, symlinkSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { build } from 'esbuild';
import { ROOT } from '../../../packaging/bundles.ts';
import { type Edit, editorOf } from '../../sim/mutants/mutant.ts';
import { applyEdits, type Sources } from '../../sim/mutants/mutant-sources.ts';

/** Dependencies in CommonJS need this function. */
const REQUIRE = `import { createRequire as koiCreateRequire } from 'node:module';
const require = koiCreateRequire(import.meta.url);`;

const replacing = editorOf('lib/src/base/replace-file.ts');
export const NO_FILE_SYNC = replacing('if (!isVolatile) await file.sync();', '');
export const NO_RENAME_SYNC = replacing('await syncPath(dirname(to));', '');

export function editedSources(edits: readonly Edit[]): Sources {
  const sources = applyEdits(edits);
  if (typeof sources === 'string') throw new Error(`a mutant no longer fits: ${sources}`);
  return sources;
}

async function bundle(entry: string, outfile: string, sources: Sources): Promise<void> {
  await build({
    absWorkingDir: ROOT,
    entryPoints: [entry],
    outfile,
    bundle: true,
    platform: 'node',
    format: 'esm',
    banner: { js: REQUIRE },
    // Dependencies name these, but never load them for koi.
    external: ['@grpc/proto-loader', 'pg-*flare', 'pg-native', '@opentelemetry/*', '@node-rs/*'],
    plugins: [
      {
        name: 'edits',
        setup: ({ onLoad }) =>
          onLoad({ filter: /\.ts$/ }, ({ path }) => {
            const contents = sources.get(relative(ROOT, path));
            return contents === undefined ? undefined : { contents, loader: 'ts' };
          }),
      },
    ],
  });
}

/** Makes a checkout in `folder`, with as much as the agents and these programs need. */
export async function installEdited(
  folder: string,
  programs: readonly ('agent' | 'setup')[],
  edits: readonly Edit[],
): Promise<void> {
  const sources = editedSources(edits);
  for (const path of ['agents', 'packaging', 'services/runner/dist/koi-call.js'])
    cpSync(join(ROOT, path), join(folder, path), { recursive: true, verbatimSymlinks: true });
  for (const path of ['node_modules', 'package.json'])
    symlinkSync(join(ROOT, path), join(folder, path));
  for (const name of programs) {
    const own = `services/${name}`;
    cpSync(join(ROOT, own, 'bin'), join(folder, own, 'bin'), { recursive: true });
    await bundle(`${own}/src/main.ts`, join(folder, own, `dist/koi-${name}.js`), sources);
  }
}

/** Loads a module, by its path from the top of the repository. The edits may be in any file that it imports. */
export async function loadEdited<Module>(file: string, edits: readonly Edit[]): Promise<Module> {
  const folder = mkdtempSync(join(tmpdir(), 'koi-edited-'));
  try {
    await bundle(file, join(folder, 'module.mjs'), editedSources(edits));
    return await import(join(folder, 'module.mjs'));
  } finally {
    rmSync(folder, { recursive: true });
  }
}
