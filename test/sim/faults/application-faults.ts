// An application crashes, or its scripts go wrong on one host or on all, as after a broken deployment. In the middle of
// its restart the lease may end, koi-runner may die, its keys may change, or an administrator may restart it.
import { ACTIONS } from '@koi/lib/base/service-action';
import { type Defect, outlivesKill } from '../hosts/service-truth.ts';
import type { SimRunner } from '../hosts/sim-runner.ts';
import { drawPolicy } from '../plan/application-plan.ts';
import { isolateMaster } from './network-faults.ts';
import { outage } from './outage-faults.ts';
import { detachRunner, killInStep, killRunner, restartRunner } from './process-faults.ts';
import type { Storm } from './storm.ts';

const SECOND_FAULTS = [isolateMaster, outage, killRunner, killInStep, detachRunner, restartRunner];

/** The services whose scripts may go wrong in any way, since a kill ends them. */
export function applicationsOf({ services, scripts }: SimRunner) {
  return services.filter(({ name }) => !scripts.hasAgent(name) && !outlivesKill(name));
}

export function spoilApplication(storm: Storm): void {
  const { random, cluster } = storm;
  const runner = storm.runner();
  if (runner === undefined) return;
  const { scripts } = runner;
  const service = random.pick(applicationsOf(runner))?.name;
  if (service === undefined) return;
  const soon = (strike: () => void) =>
    storm.later(random.between(0, cluster.times.heartbeat), strike);
  if (random.chance(0.7)) spoilScripts(storm, runner, service);
  if (random.chance(0.7)) {
    storm.say(`${service} of ${runner.name} crashes`);
    if (scripts.break(service)) storm.felt();
    scripts.askStatus(service);
  }
  if (random.chance(0.5)) soon(() => random.pick(SECOND_FAULTS)?.(storm));
  if (random.chance(0.4)) soon(() => orderRestart(storm, runner, service));
  if (random.chance(0.1)) soon(() => changeKeys(storm, runner, service));
  if (random.chance(0.3)) switchToBrokenHost(storm, runner, service);
}

function spoilScripts(storm: Storm, runner: SimRunner, service: string): void {
  const { random, cluster } = storm;
  const actions = ACTIONS.filter(() => random.chance(0.3));
  const defect: Defect = Object.fromEntries(
    actions.map((action) => [action, random.oneOf('fails', 'fails', 'hangs')]),
  );
  const group = runner.group === undefined ? cluster.runners : cluster.seconds;
  const lasts = storm.lasts() * random.oneOf(1, 3);
  for (const { name, scripts } of random.chance(0.3) ? group : [runner]) {
    storm.say(`${service} of ${name} goes wrong: ${JSON.stringify(defect)}`);
    scripts.defects.set(service, defect);
    storm.until(lasts, () => scripts.defects.delete(service));
  }
}

/** M19: an administrator switches over to a host on which the application does not come up. */
function switchToBrokenHost(storm: Storm, runner: SimRunner, service: string): void {
  const [leader] = storm.cluster.leaders;
  if (leader === undefined) return;
  const { name, goesBy, group, scripts } = runner;
  const force = storm.random.chance(0.2);
  storm.say(
    `an administrator ${force ? 'forces' : 'promotes'} ${name}, where ${service} fails in promote`,
  );
  scripts.defects.set(service, { promote: 'fails' });
  storm.until(storm.random.between(2_000, 12_000), () => scripts.defects.delete(service));
  leader.order({ kind: 'promote', runner: goesBy, force }, storm.felt, group);
}

/** F7: an administrator restarts a service in place. */
function orderRestart(storm: Storm, { goesBy, group }: SimRunner, service: string): void {
  const [leader] = storm.cluster.leaders;
  if (leader === undefined) return;
  storm.say(`an administrator restarts ${service} of ${goesBy}`);
  leader.order({ kind: 'restart-service', service, runner: goesBy }, storm.felt, group);
}

function changeKeys(storm: Storm, runner: SimRunner, service: string): void {
  const onFailure = storm.random.chance(0.5) ? drawPolicy(storm.random) : undefined;
  storm.say(`${service} of ${runner.name} gets the keys ${JSON.stringify(onFailure ?? {})}`);
  runner.edit(service, { onFailure });
}
