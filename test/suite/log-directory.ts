// Gives each test file its own directory for logs, below that of the run. ava loads this file before each test file.
import { join, relative } from 'node:path';
import { fileURLToPath } from 'node:url';
import { KEPT_LOGS } from '@koi/lib/base/kept-logs.fixture';
import test from 'ava';

const ofRun = process.env[KEPT_LOGS];
if (ofRun !== undefined) {
  process.env[KEPT_LOGS] = join(ofRun, relative('.', fileURLToPath(test.meta.file)));
}
