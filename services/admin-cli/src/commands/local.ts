// `koi-admin local`: shows the state of koi-elector and koi-runner on this host. It works without a cluster.

import { ElectorRole } from '@koi/gen/koi/cluster/v1/cluster_pb';
import {
  type ElectorStanding,
  type GetLocalResponse,
  GetLocalResponseSchema,
  type Link,
  type Refusal,
  type RunnerStanding,
} from '@koi/gen/koi/local/v1/local_service_pb';
import { isWide } from '@koi/lib/terminal/answer';
import { line, type Page, type Row, section, span } from '@koi/lib/terminal/page';
import type { Run } from '@koi/lib/terminal/terminal';
import { askDaemons } from '../electors/ask-elector.ts';
import { refuseOutdated } from '../electors/outdated-daemon.ts';
import { formatAge, formatTimeToSecond, roleSpan, runnerStateSpan } from '../render/format.ts';
import { serviceRow } from '../render/host-rows.ts';
import { print } from '../render/print.ts';

/** Prints the state of each koi daemon on this host that answers on its socket. */
export const run: Run = async (session) => {
  const answers = askDaemons(session, undefined, (client, call) => client.getLocal({}, call));
  for await (const response of answers) {
    refuseOutdated(`host ${response.name}`, response.version);
    print(session, GetLocalResponseSchema, response, daemonPage(response, isWide(session)), 0);
  }
};

/** How many refused peers are shown without `-o wide`. */
const REFUSALS_SHOWN = 5;

function daemonPage(local: GetLocalResponse, wide: boolean): Page {
  const { uptime, configurationTime, loopLag, certificateExpiry, links, elector, runner } = local;
  const commit = local.commit === '' ? '' : `, commit ${local.commit}`;
  const up = uptime ? `, up ${formatAge(uptime)}` : '';
  const read = configurationTime ? `, read ${formatTimeToSecond(configurationTime)}` : '';
  const identities = local.identities.join(', ');
  const until = certificateExpiry ? `, valid until ${formatTimeToSecond(certificateExpiry)}` : '';
  const title = span(`${local.program} ${local.name}`, 'heading');
  const refusals = wide ? local.refusals : local.refusals.slice(0, REFUSALS_SHOWN);
  const more = local.refusals.length - refusals.length;
  const all = more > 0 ? ` (and ${more} more peers: use -o wide to list them)` : '';
  return [
    line(title, `, version ${local.version}${commit}, process ${local.processId}${up}`),
    `configuration: ${local.configuration}${read}`,
    local.state !== '' && `state: ${local.state}`,
    loopLag && `event loop: delayed by at most ${formatAge(loopLag)} in the last minute`,
    identities !== '' && `certificate: ${identities}${until}`,
    ...(elector ? electorLines(elector) : []),
    ...[...(runner ? [runner] : []), ...local.groups].flatMap((one) => runnerLines(one, wide)),
    ...section('streams', links.map(linkRow)),
    ...section(`refused${all}`, refusals.map(refusalRow)),
  ];
}

function refusalRow({ peer, count, reason, lastTime }: Refusal): Row {
  const times = count === 1n ? 'once' : `${count} times`;
  const last = span(lastTime ? `last ${formatTimeToSecond(lastTime)}` : '', 'quiet');
  return { cells: [span(peer, 'warning'), times, last], below: [reason] };
}

function electorLines(elector: ElectorStanding): Page {
  const { boundTo, boundFor, charterTerm, charterIndex, leader, problem, term, role } = elector;
  const toWhom = boundTo === '' ? 'to nobody' : `to ${boundTo}`;
  const until = boundFor ? `, for another ${formatAge(boundFor)}` : '';
  return [
    line('role: ', roleSpan({ heard: role !== ElectorRole.UNSPECIFIED, role }), `, term ${term}`),
    line('leader: ', leader === '' ? span('nobody', 'bad') : leader),
    `bound: ${toWhom}${until}`,
    charterTerm === 0n
      ? line('charter: ', span('none', 'warning'))
      : `charter: ${charterIndex} of term ${charterTerm}`,
    problem !== '' && line('problem: ', span(problem, 'bad')),
  ];
}

function runnerLines(runner: RunnerStanding, wide: boolean): Page {
  const { epoch, leaseLeft, released, maintenance } = runner;
  const held = epoch === 0n ? 'never master' : `epoch ${epoch}`;
  const lease = leaseLeft ? `, its lease expires in ${formatAge(leaseLeft)}` : '';
  const given = released > 0n ? `, released ${released}` : '';
  const whose = runner.group === '' ? 'runner: ' : `group ${runner.group}: `;
  const services = runner.services.map((service) => serviceRow(service, wide ? 'full' : 'usual'));
  return [
    line(whose, runnerStateSpan(runner.state), `, ${held}${lease}${given}`),
    maintenance && line('maintenance: ', span('on', 'warning')),
    ...section('services', services),
  ];
}

function linkRow({ peer, open, openFor, lastHeard }: Link): Row {
  return {
    cells: [
      peer,
      open ? span('open', 'good') : span('closed', 'bad'),
      span(openFor ? `for ${formatAge(openFor)}` : '', 'quiet'),
      span(lastHeard ? `heard ${formatAge(lastHeard)} ago` : 'never heard', 'quiet'),
    ],
  };
}
