// Tests restores by pgBackRest with archive-async after changes of the primary.
import { pgBackRest } from './pgbackrest.ts';
import { testRestores } from './restore-stories.ts';

testRestores(pgBackRest({ isAsync: true }));
