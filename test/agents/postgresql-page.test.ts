// Tests that the page on PostgreSQL names every check of its agent, and every setting that the agent decides.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import test from 'ava';
import { POSTGRES_CHECKS } from '../../services/agent/src/core/postgresql/postgres-checks.ts';
import {
  DEFAULTS,
  FITTED,
  FIXED,
} from '../../services/agent/src/core/postgresql/server-settings.ts';
import { CHECKS } from '../../services/agent/src/core/rules/readiness.ts';
import { ROOT } from './trial-service.ts';

const page = readFileSync(join(ROOT, 'docs/POSTGRESQL.md'), 'utf8');

test('it names every check', (t) => {
  const names = [...CHECKS, ...POSTGRES_CHECKS].map(({ name }) => name);
  t.deepEqual(
    names.filter((name) => !page.includes(`\`${name}\``)),
    [],
  );
});

test('it names every setting that koi decides', (t) => {
  const names = [...FIXED.keys(), ...DEFAULTS.keys(), ...FITTED];
  t.deepEqual(
    names.filter((name) => !new RegExp(`\`${name}[\` ]`).test(page)),
    [],
  );
});
