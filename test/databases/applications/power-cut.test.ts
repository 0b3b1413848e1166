// Tests the settings of docs/guides/applications.md with real clients. `npm run bench -- clients` checks the exact
// times.

import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import type { Duration } from '@koi/lib/base/time';
import test from 'ava';
import { VIRTUAL_ADDRESS } from '../../daemons/cluster/agent-folder.ts';
import { MarkedPage } from '../../static/man/marked-page.ts';
import { assertWithin } from '../../suite/deadline.ts';
import { ApplicationSite } from './application-site.ts';
import { recommendedUrl } from './applications-page.ts';
import { playPowerCut } from './power-cut.ts';
import { missingFor, SERVED_DATABASES } from './served-databases.ts';

const DELAY_MAX: Duration = 45_000;

for (const database of SERVED_DATABASES) {
  const here = skipIfMissing(test.serial, missingFor(database));
  here(
    `${database.agent}: clients write again after a power cut, but one hangs that has no timeouts and is not woken`,
    async (t) => {
      const site = await ApplicationSite.open(database);
      t.teardown(() => site.close());
      const { delays, unwritten, controlHangs } = await playPowerCut(site);
      t.log(
        delays
          .map(({ application, delay }) => `${application.name} ${Math.round(delay)} ms`)
          .join(', '),
      );
      t.deepEqual(unwritten, []);
      t.deepEqual(site.network.conflicts(VIRTUAL_ADDRESS), []);
      t.true(controlHangs);
      for (const { application, delay } of delays) assertWithin(application.name, delay, DELAY_MAX);
    },
  );
}

test('the guide to PostgreSQL has the tested connection string', (t) => {
  const guide = new MarkedPage('guides/postgresql.md').text;
  t.true(guide.split('\n').includes(recommendedUrl('postgresql')));
});
