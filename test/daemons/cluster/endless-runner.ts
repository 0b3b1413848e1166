// Builds a koi-runner with a deliberate fault: its leases do not end during a test, so there are two masters
// when it is cut off. One line of the sources is replaced; if that line is missing, the build fails.
import { mkdtempSync, rmSync } from 'node:fs';
import { copyFile, cp, readFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { build } from 'esbuild';

const service = fileURLToPath(new URL('../../../services/runner', import.meta.url));
const ownLease = join(service, 'src/core/lease/own-lease.ts');

/** The line that computes the end of a lease. */
const original = 'const end = sentAt + lease.duration;';
const broken = 'const end = sentAt + lease.duration + 3_600_000;';

// CommonJS dependencies call `require`, which an ES module must create.
const banner = `import { createRequire as makeRequire } from 'node:module';
const require = makeRequire(import.meta.url);`;

/** Builds the faulty runner. The caller removes it. */
export async function bundleEndlessRunner(): Promise<{ program: string; remove: () => void }> {
  const directory = mkdtempSync(join(tmpdir(), 'koi-endless-'));
  const program = join(directory, 'koi-runner.mjs');
  let replaced = 0;
  await build({
    entryPoints: [join(service, 'src/main.ts')],
    outfile: program,
    bundle: true,
    platform: 'node',
    format: 'esm',
    banner: { js: banner },
    logLevel: 'warning',
    plugins: [
      {
        name: 'endless-lease',
        setup({ onLoad }) {
          onLoad({ filter: /\/own-lease\.ts$/ }, async ({ path }) => {
            const contents = await readFile(path, 'utf8');
            if (path === ownLease) replaced += contents.split(original).length - 1;
            return { contents: contents.replace(original, broken), loader: 'ts' };
          });
        },
      },
    ],
  });
  await copyFile(join(service, 'deadman/koi-deadman'), join(directory, 'koi-deadman'));
  await cp(join(service, 'wrapper'), directory, { recursive: true });
  const remove = () => rmSync(directory, { recursive: true, force: true });
  if (replaced === 1) return { program, remove };
  remove();
  throw new Error(`${ownLease} has "${original}" ${replaced} times, not once: break it elsewhere`);
}
