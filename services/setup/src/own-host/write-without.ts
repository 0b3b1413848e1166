// `koi-setup write-without SERVICE...`: says in this host's koi.yaml that it lacks these services on purpose, and
// therefore never becomes master.
import { readConfig } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import { isMap, parseDocument } from 'yaml';
import { rewriteConfig } from './config-rewrite.ts';

export const run: Run = async (session, services) => {
  const { differs } = (await readConfig(session)).runner;
  rewriteConfig(session, (text) => {
    // This schema keeps every value as it is written.
    const document = parseDocument(text, { schema: 'failsafe' });
    if (!isMap(document.get('runner'))) document.delete('runner');
    document.setIn(['runner', 'mode'], 'passive');
    document.setIn(['runner', 'differs'], [...new Set([...differs, ...services])]);
    return document.toString({ lineWidth: 0 });
  });
};
