// Tests with real surveys that a host keeps warning of the files that it lacked when it took over (K6, K7).
import { mkdtemp, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { until } from '@koi/lib/base/until.fixture';
import type { Config } from '@koi/lib/config/config';
import { surveyInstallation } from '@koi/lib/installation/survey';
import { createClock } from '@koi/lib/loop/clock';
import { reportOf, serviceReportOf } from '@koi/lib/protocol/report.fixture';
import test from 'ava';
import type { ComparisonChecks } from '../../core/facts/input.ts';
import { definition } from '../../core/runner-core.fixture.ts';
import { TrackRecordKeeper } from '../track-record.ts';
import { InstallationWatch } from './installation-watch.ts';
import type { ManifestExchange } from './manifest-exchange.ts';
import type { MasterManifest } from './survey-order.ts';

test('K6, K7: the next koi-runner knows that its host differed from the old master, until recover', async (t) => {
  t.timeout(60_000);
  const top = await mkdtemp(join(tmpdir(), 'koi-watch-'));
  const stateDirectory = await mkdtemp(join(tmpdir(), 'koi-watch-state-'));
  for (const directory of [top, stateDirectory])
    t.teardown(() => rm(directory, { recursive: true }));
  const same = { packages: [], paths: [top] };
  await writeFile(join(top, 'site'), '');
  const ofMaster = surveyInstallation({ ...same, skipped: [] });
  await rm(join(top, 'site'));

  const config = { cluster: 'shop', name: 'b', runner: { stateDirectory } } as Config;
  const start = (master: string, unlikeHost = '') => {
    const track = new TrackRecordKeeper(config, undefined, { warn: (text) => t.fail(text) });
    const seen: { checks?: ComparisonChecks; offered?: MasterManifest } = {};
    const exchange: Pick<ManifestExchange, 'offer' | 'fetch' | 'close'> = {
      offer: async (_, offered) => void Object.assign(seen, { offered }),
      fetch: async (host) => ({ ...ofMaster, host, unlikeHost }),
      close: () => {},
    };
    const watch = new InstallationWatch({
      host: 'b',
      pastDifferences: track.differences,
      neighbours: () => [],
      exchange: exchange as ManifestExchange,
      clock: createClock(),
      feed: (input) => void (input.kind === 'compared' && Object.assign(seen, input)),
      onFault: (error) => t.fail(String(error)),
    });
    t.teardown(() => watch.close());
    watch.place([{ ...definition('web'), same, place: { kind: 'directory', directory: top } }], []);
    watch.noteMaster(master);
    return { track, watch, seen };
  };

  // The host that gets the role back from a master with doubtful files is not in doubt itself.
  const back = start('a', 'b');
  await until(() => back.seen.checks?.standby.some(({ prevents }) => prevents === 'serving'));
  back.watch.noteMaster('b');
  t.like(back.seen.checks, { unlikeHost: undefined, master: [{ result: 'passed' }] });
  back.watch.close();

  const first = start('a');
  await until(() => first.seen.checks?.standby.some(({ prevents }) => prevents === 'serving'));
  first.watch.noteMaster('b');
  first.track.noteDifferences(first.watch.differences);
  first.track.note(reportOf(1, { services: [serviceReportOf('web')] }), []);
  await first.track.flush();
  first.watch.close();

  const { watch, seen } = start('b');
  await until(() => seen.offered !== undefined);
  t.is(seen.offered?.unlikeHost, 'a');
  t.regex(
    seen.checks?.master[0]?.text ?? '',
    /taken over from a .* it lacks \S+site, which the master a has$/,
  );
  t.is(seen.checks?.unlikeHost, 'a');
  watch.forgetDifferences();
  watch.advance();
  await until(() => seen.offered?.unlikeHost === '');
  t.like(seen.checks?.master, [{ result: 'passed' }]);
  t.deepEqual(watch.differences, []);
});
