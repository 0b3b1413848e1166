// `npm run pictures` writes a recording of the demo's failover and a screenshot of the web page into docs/pictures.
// With a file's name as its argument it writes only that one.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../packaging/bundles.ts';
import { recordFailover } from './demo-failover.ts';
import { photographPage } from './page-photograph.ts';
import { recordingSvg } from './terminal-recording.ts';

const PICTURES: Readonly<Record<string, (path: string) => Promise<void>>> = {
  'failover.svg': async (path) => writeFileSync(path, recordingSvg(await recordFailover())),
  'web-page.png': photographPage,
};

const [, , only] = process.argv;
for (const [name, write] of Object.entries(PICTURES)) {
  if (only !== undefined && only !== name) continue;
  await write(join(ROOT, 'docs/pictures', name));
  console.log(`written docs/pictures/${name}`);
}
