// `npm run build`: makes one bundle per program, services/*/dist/koi-*.js, with all dependencies inside. The
// launchers in services/*/bin start the bundles, which takes half as long as starting from the sources. It also
// writes the bill of materials and the licences, dist/sbom.cdx.json and dist/third-party-licenses.txt.
import { copyFileSync, mkdirSync, writeFileSync } from 'node:fs';
import { basename } from 'node:path';
import { BUNDLES, makeBundle, makeDemo, ROOT } from './bundles.ts';
import { formatSbom, makeSbom } from './sbom.ts';
import { bundledPackages, licenceTexts, privateNode, readLock } from './shipped-packages.ts';

const demo = makeDemo();
const bundles = await Promise.all(BUNDLES.map((bundle) => makeBundle(bundle, true)));
await demo;
for (const { path, bytes } of bundles) console.log(`${path} ${(bytes / 1024).toFixed(0)} KiB`);

// These files are not bundled. The daemons look for them next to their bundles.
for (const [from, daemon] of [
  ['services/runner/deadman/koi-deadman', 'runner'],
  ['services/runner/deadman/koi-priority', 'runner'],
  ['services/runner/deadman/koi-reaper', 'runner'],
  ['services/runner/deadman/koi-watchdog', 'runner'],
  ['services/runner/deadman/koi-watchdog-device.pl', 'runner'],
  ['services/runner/wrapper/koi-script', 'runner'],
  ['services/runner/wrapper/koi-fresh-start', 'runner'],
  ['packaging/koi-pin', 'runner'],
  ['packaging/koi-pin', 'elector'],
  ['services/elector/src/io/http/page.html', 'elector'],
] as const) {
  const to = `services/${daemon}/dist/${basename(from)}`;
  copyFileSync(`${ROOT}/${from}`, `${ROOT}/${to}`);
  console.log(to);
}

const lock = readLock();
const packages = bundledPackages(bundles, lock);
const node = privateNode(lock);
const { SOURCE_DATE_EPOCH: epoch } = process.env;
const files = {
  'dist/sbom.cdx.json': formatSbom(makeSbom(packages, node, epoch)),
  'dist/third-party-licenses.txt': licenceTexts(packages, node),
};
mkdirSync(`${ROOT}/dist`, { recursive: true });
for (const [file, text] of Object.entries(files)) {
  writeFileSync(`${ROOT}/${file}`, text);
  console.log(file);
}
