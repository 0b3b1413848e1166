// Tests restores by pgBackRest after changes of the primary.
import { pgBackRest } from './pgbackrest.ts';
import { testRestores } from './restore-stories.ts';

testRestores(pgBackRest({ isAsync: false }));
