// Measures how repeated kills of koi-runner affect its services: a thousand kills at random moments. KOI_SEED=N
// repeats the same moments.
import { runRestartTrial } from '../daemons/cluster/restart-trial.ts';
import type { Fault } from '../daemons/cluster/restart-verdict.ts';
import type { Figure, Result } from './figure.ts';

/** Kills a runner with SIGKILL and restarts it. */
export const restartFigure: Figure = {
  name: 'restart',
  rounds: 1_000,
  async measure(rounds, note) {
    const seed = Number(process.env['KOI_SEED'] ?? Date.now() % 1_000_000);
    const tally = await runRestartTrial({
      seed,
      kills: rounds,
      say: (line) => (line.startsWith('kill') ? note(line) : console.log(`  restart: ${line}`)),
    });
    const { kills, onMaster, pastLease, insideScript, soon, late, faults, overlaps } = tally;
    const remark =
      `${kills} kills of seed ${seed}: ${onMaster} of the master, ${pastLease} past the lease, ` +
      `${insideScript} inside a script`;
    const count = (kind: Fault['kind'], what: string): Result => {
      const own = faults.filter((fault) => fault.kind === kind);
      return { what, value: own.length, unit: '', bound: 0, remark: own[0]?.text ?? remark };
    };
    return [
      count('restart', 'runner restarted, services restarted'),
      count('demotion', 'runner restarted, demotions that no lease demanded'),
      count('script', 'runner restarted, scripts run twice, beside each other or not at all'),
      {
        what: 'runner restarted, overlaps',
        value: overlaps.length,
        unit: '',
        bound: 0,
        remark: overlaps[0] ?? remark,
      },
      {
        what: 'runner restarted within its lease, too late to renew it',
        value: (100 * late) / Math.max(1, soon),
        unit: '%',
        // On an otherwise idle machine there are none. Other load can cause a few.
        bound: 10,
        remark: `${late} of ${soon}`,
      },
    ];
  },
};
