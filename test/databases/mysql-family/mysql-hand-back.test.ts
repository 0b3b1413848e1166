// Tests how MySQL leaves koi.
import { testHandBack } from './hand-back-stories.ts';
import { MYSQL } from './server-kind.ts';

testHandBack(MYSQL);
