// Tests restores by Barman after changes of the primary.
import { BARMAN } from './barman.ts';
import { testRestores } from './restore-stories.ts';

testRestores(BARMAN);
