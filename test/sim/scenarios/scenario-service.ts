// Defines the story commands about the services of one host: how their scripts behave, and what they report in
// addition to exit codes.
import { ACTIONS } from '@koi/lib/base/service-action';
import type { ServiceDefinition } from '../../../services/runner/src/core/facts/service-definition.ts';
import { GROUP } from '../hosts/sim-host.ts';
import {
  type CommandForm,
  form,
  host,
  ImpossibleCommand,
  milliseconds,
  runner,
} from './scenario-form.ts';
import type { ScenarioStage } from './scenario-stage.ts';
import { HOST, RUNNER } from './scenario-state.ts';
import { DURATION } from './scenario-text.ts';

const ACTION = ACTIONS.join('|');

export const SERVICE_COMMANDS: readonly CommandForm[] = [
  form(`hang (${RUNNER})(?: in (${ACTION}))?`, ({ stage }, name, wanted) => {
    const action = ACTIONS.find((one) => one === wanted);
    runner(stage, name).scripts.hanging = action ?? true;
  }),
  form(`behave (${RUNNER})`, ({ stage }, name) => {
    const { scripts } = runner(stage, name);
    scripts.hanging = false;
    scripts.behave();
  }),
  form(`the checks of (${RUNNER}) fail`, ({ stage }, name) => {
    runner(stage, name).checkProblem = 'it answers 500';
  }),
  form(`break (\\S+) of (${RUNNER})`, ({ stage }, service, name) => {
    scriptsOf(stage, name, service).break(service);
  }),
  form(`(\\S+) of (${RUNNER}) (fails|hangs|does nothing) in (${ACTION})`, ({ stage }, ...words) => {
    const [service = '', name = '', how, action = ''] = words;
    const { defects } = scriptsOf(stage, name, service);
    defects.set(service, { ...defects.get(service), [action]: how });
  }),
  form(`(\\S+) of (${RUNNER}) is busy`, ({ stage }, service, name) => {
    scriptsOf(stage, name, service).busy.add(service);
  }),
  form(`(\\S+) of (${RUNNER}) gets a mistake in its file`, ({ stage }, service, name) => {
    runner(stage, name).edit(service, {
      noWayDown: 'it is not promoted, because its file is wrong',
    });
  }),
  form(`(\\S+) of (${RUNNER}) gets (\\d+) s for (${ACTION})`, ({ stage }, ...words) => {
    const [service = '', name = '', seconds, action = ''] = words;
    runner(stage, name).edit(service, { timeouts: { [action]: Number(seconds) * 1_000 } });
  }),
  form(`remove (\\S+) from (${RUNNER})`, ({ stage }, service, name) => {
    const found = runner(stage, name);
    [found.services, found.removed] = moved(service, found.services, found.removed);
  }),
  form(`add (\\S+) to (${RUNNER})`, ({ stage }, service, name) => {
    const found = runner(stage, name);
    [found.removed, found.services] = moved(service, found.removed, found.services);
  }),
  form(`move (\\S+) (into|out of) ${GROUP} on (${HOST})`, ({ stage }, service, way, name) => {
    if (!host(stage, name).move(service, way === 'into' ? GROUP : undefined))
      throw new ImpossibleCommand('no such service, or no second group');
  }),
  form(`remove the group ${GROUP} on (${HOST})`, ({ stage }, name) => {
    if (!host(stage, name).removeGroup()) throw new ImpossibleCommand('it is not empty');
  }),
  form(`(${RUNNER}) reads its directory`, ({ stage }, name) => runner(stage, name).readFolder()),
  form(`(\\S+) of (${RUNNER}) takes (${DURATION}) in (${ACTION})`, ({ stage }, ...words) => {
    const [service = '', name = '', takes = '', action = ''] = words;
    const { slowness } = scriptsOf(stage, name, service);
    slowness.set(service, { ...slowness.get(service), [action]: milliseconds(takes) });
  }),
  form(`(\\S+) of (${RUNNER}) is started by hand in (${DURATION})`, ({ stage }, ...words) => {
    const [service = '', name = '', takes = ''] = words;
    scriptsOf(stage, name, service).startByHand(service, milliseconds(takes));
  }),
  form(`ask (\\S+) of (${RUNNER}) for its status`, ({ stage }, service, name) => {
    scriptsOf(stage, name, service).askStatus(service);
  }),
  form(`data of (${RUNNER}) is ([0-9.]+)`, ({ stage }, name, data) => {
    runner(stage, name).scripts.speech.data = data;
  }),
  form(`(${RUNNER}) keeps (\\S+)`, ({ stage }, name, value) => {
    runner(stage, name).scripts.speech.value = value === 'nothing' ? undefined : value;
  }),
  form(`(${RUNNER}) declines every switchover`, ({ stage }, name) => {
    runner(stage, name).scripts.speech.clings = true;
  }),
  form(`(${RUNNER}) has a backlog of (\\d+) s`, ({ stage }, name, seconds) => {
    runner(stage, name).scripts.speech.backlog = Number(seconds) * 1_000;
  }),
  form(`(${RUNNER}) declines(?: (\\S+))?`, ({ stage }, name, service) => {
    runner(stage, name).scripts.speech.unwilling = service ?? true;
  }),
  form(`(${RUNNER}) accepts`, ({ stage }, name) => {
    runner(stage, name).scripts.speech.unwilling = false;
    runner(stage, name).scripts.speech.clings = false;
  }),
];

/** The scripts of the runner that has this service. */
function scriptsOf(stage: ScenarioStage, name: string, service: string) {
  const { scripts, services } = runner(stage, name);
  if (services.every((one) => one.name !== service)) throw new ImpossibleCommand('no such service');
  return scripts;
}

/** Both lists, after a service has moved from the first to the second. */
function moved(
  service: string,
  from: readonly ServiceDefinition[],
  to: readonly ServiceDefinition[],
) {
  const found = from.find(({ name }) => name === service);
  if (found === undefined) throw new ImpossibleCommand('no such service');
  return [from.filter((one) => one !== found), [...to, found]] as const;
}
