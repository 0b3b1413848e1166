// For `.ci/run --changed`: reads the names of the changed files, each ended by a NUL, and prints the parts that they
// touch. It explains the choice on the standard error.
import { text } from 'node:stream/consumers';
import { messageOf } from '@koi/lib/base/caught-error';
import { readReaches } from './part-reach.ts';
import { describeTouches, touchedParts } from './touched-parts.ts';

try {
  const touches = touchedParts((await text(process.stdin)).split('\0'), readReaches());
  process.stderr.write(describeTouches(touches));
  for (const { part } of touches) console.log(part);
} catch (error) {
  console.error(messageOf(error));
  process.exitCode = 1;
}
