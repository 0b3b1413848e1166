// `koi-setup write-times PRESET [KEY=VALUE...]`: writes the protocol times into this host's koi.yaml. With --check it
// only tells whether this host can take them now, and which keys it would remove.
import type { Stage } from '@koi/lib/services/major-upgrade';
import { refused } from '@koi/lib/terminal/command-failure';
import { readConfig } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import { changedConfig, rewriteConfig } from './config-rewrite.ts';
import { storedUpgrade } from './postgresql-service.ts';
import { withTimes } from './timing-section.ts';
import { readTimes } from './wanted-times.ts';

/** In all other stages an upgrade relies on koi to start and stop servers, which it does not in maintenance. */
const AT_REST: readonly Stage[] = ['upgraded', 'finished', 'gone-back'];

export const run: Run<{ readonly check?: boolean }> = async (session, words, { check }) => {
  const wanted = readTimes(words);
  await readConfig(session);
  if (!check)
    return void rewriteConfig(session, (text, file) => withTimes(text, wanted, file).text);
  const upgrade = storedUpgrade();
  if (upgrade !== undefined && !AT_REST.includes(upgrade.stage))
    throw refused(
      `the upgrade to PostgreSQL ${upgrade.version} is under way`,
      `wait for its end, or continue it with \`koi-setup upgrade-postgresql ${upgrade.version}\``,
    );
  changedConfig(session, (before, file) => {
    const { text, removed } = withTimes(before, wanted, file);
    for (const setting of removed) session.terminal.out(`removes timing.${setting}\n`);
    return text;
  });
  return undefined;
};
