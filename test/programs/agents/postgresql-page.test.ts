// Tests that the manual names every setting that PostgreSQL's agent decides.
import test from 'ava';
import {
  DEFAULTS,
  FIXED,
  HOST_SETTINGS,
} from '../../../services/agent/src/postgresql/core/server-settings.ts';
import { MarkedPage } from '../../static/man/marked-page.ts';

test('it names every setting that koi decides', (t) => {
  const page = new MarkedPage('guides/postgresql.md').text;
  const names = [...FIXED.keys(), ...DEFAULTS.keys(), ...HOST_SETTINGS];
  t.deepEqual(
    names.filter((name) => !new RegExp(`\`${name}[\` ]`).test(page)),
    [],
  );
});
