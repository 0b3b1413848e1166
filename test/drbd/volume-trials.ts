// Runs the tests of a file one after the other on one cluster with a written volume.
import { type Missing, skipIfMissing } from '@koi/lib/base/needs.fixture';
import ava, { type ExecutionContext } from 'ava';
import type { Scene } from './accidents.ts';
import type { DrbdOptions } from './drbd-cluster.ts';
import { missingForDrbd } from './drbd-layer.ts';
import { WrittenVolume } from './written-volume.ts';

type Trial = (t: ExecutionContext, scene: Scene) => Promise<void>;

/** Returns a function that declares a trial. After each one, koi must be READY, with all writes on equal disks. */
export function volumeTrials(
  options: DrbdOptions = {},
  missing?: Missing,
): (title: string, trial: Trial) => void {
  const test = skipIfMissing(ava.serial, missingForDrbd(), missing);
  let opening: Promise<WrittenVolume> | undefined;
  ava.after.always(async () => await (await opening?.catch(() => undefined))?.cluster.close());
  return (title, trial) =>
    test(title, async (t) => {
      t.timeout(900_000);
      opening ??= WrittenVolume.open(options);
      const volume = await opening;
      const { network, pair } = volume.cluster;
      try {
        await trial(t, { volume, ...(await volume.cluster.untilReady()) });
      } finally {
        // A trial that has failed must not fail the next ones.
        network.passAll();
        for (const host of pair) network.plug(host.name);
        await Promise.all(pair.filter(({ runs }) => !runs).map((host) => host.boot()));
      }
      await t.notThrowsAsync(async () => volume.requireEqualDisks((await volume.check()).master));
    });
}
