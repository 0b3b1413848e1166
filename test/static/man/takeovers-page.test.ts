// Tests that the tables of a takeover's operations name only checks that can fail.
import { readFileSync } from 'node:fs';
import test from 'ava';
import { CHECKS } from '../../../services/agent/src/core/synchronous/rules/readiness.ts';
import { MYSQL_CHECKS } from '../../../services/agent/src/mysql/core/checks.ts';
import { POSTGRES_CHECKS } from '../../../services/agent/src/postgresql/core/checks.ts';
import { REDIS_CHECKS } from '../../../services/agent/src/redis/core/checks.ts';

const page = readFileSync(
  new URL('../../../docs/development/TAKEOVERS.md', import.meta.url),
  'utf8',
);

/** The last column has the checks that come from a rule, a chore or a comparison. */
const DATABASES = [
  ['PostgreSQL', [...CHECKS, ...POSTGRES_CHECKS], []],
  ['MariaDB and MySQL', [...CHECKS, ...MYSQL_CHECKS], ['follows', 'prepares-accounts']],
  ['Redis', REDIS_CHECKS, ['serves-same-clients']],
] as const;

for (const [title, checks, others] of DATABASES)
  test(`T1: each rehearsal of ${title} is a check that can fail`, (t) => {
    const table = page.split('\n## ').find((section) => section.startsWith(title)) ?? '';
    const failing = checks.filter(({ isWarning }) => isWarning !== true).map(({ name }) => name);
    const named = [...table.matchAll(/\| check `([^`]+)`/g)].map(([, name = '']) => name);
    t.not(named.length, 0);
    for (const name of named) t.true([...failing, ...others].includes(name), name);
  });
