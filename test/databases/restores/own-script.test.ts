// Tests restores by the manual's archive script after changes of the primary.
import { OWN_SCRIPT } from './own-script.ts';
import { testRestores } from './restore-stories.ts';

testRestores(OWN_SCRIPT);
