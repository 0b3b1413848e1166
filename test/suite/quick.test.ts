// Runs all quick tests in one process. quick-tests.ts lists them.
import { join } from 'node:path';
import { ROOT } from '../../packaging/bundles.ts';
import { QUICK } from './quick-tests.ts';

for (const file of QUICK) await import(join(ROOT, file));
