// Tests the package for distributors: the same commit always gives the same bytes, and lintian has no objections.

import { execFile } from 'node:child_process';
import { createHash } from 'node:crypto';
import { chmodSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import { ROOT } from '../../packaging/bundles.ts';
import { sourceCommit } from '../../packaging/source-commit.ts';
import { missingForGuests } from './guest-base.ts';
import { copySources, inside } from './source-copy.ts';
import { trialPackage } from './trial-package.ts';

const run = promisify(execFile);
const here = skipIfMissing(test, missingForGuests());

here('made elsewhere it has the same bytes, and lintian has nothing against them', async (t) => {
  t.timeout(900_000);
  const one = trialPackage();
  // lintian also checks Node, which takes as long as all other tests in this file together. It has a low
  // priority, and ends with this process.
  const words = ['lintian', '--allow-root', '--fail-on=error,warning,info', '-I', one];
  const lint = run('setpriv', ['--pdeathsig', 'TERM', 'nice', '-n', '10', ...words]).then(
    ({ stdout }) => stdout,
    ({ stdout, message }) => stdout || message,
  );
  // In another directory, with another umask, time zone and language.
  const place = mkdtempSync(join(tmpdir(), 'koi-made-'));
  t.teardown(() => rmSync(place, { recursive: true }));
  chmodSync(place, 0o755);
  copySources(place);
  // Built like the first package: first the bundles by `npm run build`, which does not use the commit's time.
  const build = 'umask 077; env -u SOURCE_DATE_EPOCH node packaging/build.ts >&2';
  const make = `${build} && exec node packaging/package.ts --quick --deb --built`;
  const { stdout: time } = await run('git', ['log', '-1', '--format=%ct'], { cwd: ROOT });
  const source = { SOURCE_DATE_EPOCH: time.trim(), KOI_COMMIT: sourceCommit(ROOT) };
  const env = { TZ: 'Asia/Tokyo', LC_ALL: 'C.UTF-8', ...source };
  const said = await inside(place, ['sh', '-c', make], env);
  const other = said.trim().split('\n').at(-1) ?? '';
  t.is(digestOf(other), digestOf(one));
  t.is(await lint, '');
});

function digestOf(file: string): string {
  return createHash('sha256').update(readFileSync(file)).digest('hex');
}
