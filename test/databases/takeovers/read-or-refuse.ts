// Ends a run whose command line is wrong, or whose machine lacks something.
import { messageOf } from '@koi/lib/base/caught-error';
import { SEED } from '../../suite/seed.ts';

export function refuse(script: string, sentence: string): never {
  console.error(`${sentence}. See npm run ${script} -- --help`);
  process.exit(2);
}

export function readOrRefuse<Request>(
  script: string,
  read: (args: readonly string[], usualSeed: number) => Request,
): Request {
  try {
    return read(process.argv.slice(2), SEED);
  } catch (error) {
    // After its first sentence, Node's message has advice for programmers.
    return refuse(script, messageOf(error).split('. ')[0] ?? '');
  }
}
