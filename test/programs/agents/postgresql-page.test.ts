// Tests that the reference names every check of PostgreSQL's agent, and every setting that the agent decides.
import test from 'ava';
import { CHECKS } from '../../../services/agent/src/core/synchronous/rules/readiness.ts';
import { POSTGRES_CHECKS } from '../../../services/agent/src/postgresql/core/checks.ts';
import {
  DEFAULTS,
  FIXED,
  HOST_SETTINGS,
} from '../../../services/agent/src/postgresql/core/server-settings.ts';
import { MarkedPage } from '../../static/man/marked-page.ts';

test('it names every check', (t) => {
  const page = new MarkedPage('reference/database-messages.md').text;
  const names = [...CHECKS, ...POSTGRES_CHECKS].map(({ name }) => name);
  t.deepEqual(
    names.filter((name) => !page.includes(`\`${name}\``)),
    [],
  );
});

test('it names every setting that koi decides', (t) => {
  const page = new MarkedPage('guides/postgresql.md').text;
  const names = [...FIXED.keys(), ...DEFAULTS.keys(), ...HOST_SETTINGS];
  t.deepEqual(
    names.filter((name) => !new RegExp(`\`${name}[\` ]`).test(page)),
    [],
  );
});
