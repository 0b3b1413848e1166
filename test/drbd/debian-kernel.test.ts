// Tests failovers from and to Debian 13's ordinary kernel, whose DRBD is newer than that of User-Mode Linux.
import { missingForKernel } from '../kernel/kernel-layer.ts';
import { ACCIDENTS } from './accidents.ts';
import { volumeTrials } from './volume-trials.ts';

const trial = volumeTrials({ hasDebianKernel: true }, missingForKernel());

trial(
  "Debian 13's kernel takes over after a power cut, and is then cut off",
  async (t, { volume }) => {
    const { cluster } = volume;
    const [a, b] = [cluster.machine('a'), cluster.machine('b')];
    t.regex(await a.type('uname -r'), /deb13-amd64/);
    await cluster.c.type('koi-admin promote b --wait');
    await ACCIDENTS['a power cut of the master']({ volume, master: b, standby: a });
    t.is((await volume.check()).master, a);
    await ACCIDENTS["a cut in the master's cable"]({ volume, master: a, standby: b });
  },
);
