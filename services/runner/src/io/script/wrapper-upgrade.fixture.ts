// A separate process that installs the wrapper for one group, has its own files replaced as by an upgrade, and installs
// the wrapper for another group. Arguments: the state directories of the two groups. It must be bundled.
import { join } from 'node:path';
import { writeText } from '../process/text-file.ts';
import { installWrapper } from './script-wrapper.ts';

const [, , before = '', after = ''] = process.argv;

installWrapper(before);
writeText(join(import.meta.dirname, 'koi-script'), '# The wrapper of another release.\n');
installWrapper(after);
