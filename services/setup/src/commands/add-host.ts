// `koi-setup add-host`: makes a host a working member of the cluster, whatever it has so far: nothing, no vote, another
// address, or an old list.

import { X509Certificate } from 'node:crypto';
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { certifiedNames } from '@koi/lib/base/identity';
import { hostOf } from '@koi/lib/config/config-address';
import { PROBATION_CHECK } from '@koi/lib/protocol/report';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import {
  isHeard,
  isSameList,
  type List,
  ledCluster,
  requireReach,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import {
  adviceOn,
  changeList,
  dropNotes,
  endMaintenance,
  restart,
  unfinishedChange,
  writeList,
} from '../hosts/elector-list.ts';
import { type Facts, factsOf, PKI, runs, shareAuthority } from '../hosts/host-facts.ts';
import { troubleOn, waitFor, whyNotReady, whyNoVote } from '../hosts/host-readiness.ts';
import { installation } from '../hosts/installation.ts';
import { sourceAt, stageOn, takeOn } from '../hosts/service-copy.ts';
import { ask, type Host, hostAt, inTurn, on, words } from '../hosts/shell-host.ts';
import { type Step, takeShellSteps } from '../hosts/shell-steps.ts';
import { SSH_SURVEYOR } from '../hosts/ssh-survey.ts';
import { readNode, resolveNodes, type WantedNode } from '../pki/node-address.ts';

interface AddOptions extends SurveyOptions {
  readonly package?: string;
  readonly vote?: boolean;
  readonly voteOnly?: boolean;
  readonly without?: string;
}

/** The host that is added. */
interface Newcomer extends Host {
  readonly facts: Facts;
  /** Whether it lacks the cluster's configuration or its certificate. */
  readonly isBlank: boolean;
  readonly votes: boolean;
  readonly runsServices: boolean;
}

export const run: Run<AddOptions> = async (session, [written = ''], options) => {
  const node = readNode(written);
  const seen = await survey(session, SSH_SURVEYOR, options, [node.name]);
  const { via } = seen;
  if (via.name === node.name)
    throw misused(`type this command on another host than ${node.name}, or name one with --via`);
  const unfinished = unfinishedChange(seen, node.name);
  const cluster = unfinished === undefined ? ledCluster(seen) : seen.cluster;
  requireReach(seen);
  const wanted = await listWith(
    node,
    via.config.electors,
    options.vote === true || options.voteOnly === true,
  );
  const host = await meet(node, wanted, seen, options);
  const changesList =
    unfinished !== undefined ||
    seen.members.some(({ config }) => !isSameList(config.electors, wanted));
  const note = unfinished ?? {
    command: words(
      'koi-setup',
      'add-host',
      written,
      ...(options.voteOnly ? ['--vote-only'] : options.vote ? ['--vote'] : []),
    ),
    hosts: node.name,
    destination: host.destination,
    wasInMaintenance: cluster?.maintenance === true,
  };
  const subject = { host, runsServices: runs(host.facts, 'runner') };
  return await takeShellSteps(
    session,
    [
      ...(options.package === undefined ? [] : [installation(host, options.package)]),
      ...(await certify(host, seen)),
      ...(await equip(host, seen, options.without?.split(',') ?? [])),
      ...(changesList
        ? [
            ...changeList(seen, { wanted, note, subject }),
            endMaintenance(seen, note),
            ...dropNotes(seen),
          ]
        : join(host, wanted)),
      ...startServices(host, seen),
      waitFor(via, `waits until ${host.name} is ready`, (now) => readiness(now, host)),
      ...(changesList ? adviceOn(wanted) : []),
    ],
    options,
  );
};

async function listWith(node: WantedNode, present: List, wantsVote: boolean): Promise<List> {
  const listed = present.find(({ name }) => name === node.name);
  if (listed === undefined ? !wantsVote : node.address === undefined) return present;
  const others = present.filter((one) => one !== listed);
  const { name, address } = (await resolveNodes([...others, node])).at(-1) ?? {
    name: '',
    address: '',
  };
  const priority = listed?.priority ?? Math.min(...present.map((one) => one.priority)) - 1;
  return [...others, { name, address, priority }];
}

/** Throws if the host belongs elsewhere, or would take the name of one that works. */
async function meet(
  { name, address }: WantedNode,
  wanted: List,
  seen: Survey,
  options: AddOptions,
): Promise<Newcomer> {
  const { via, cluster, user } = seen;
  const listed = wanted.find((one) => one.name === name);
  const host = await hostAt(name, hostOf(address ?? listed?.address), user);
  const facts = await factsOf(host);
  if (typeof facts === 'string')
    throw refused(
      facts,
      `ssh ${user}@${host.destination} must work without a question`,
      `for another address, write ${name}=ADDRESS`,
      ...(via.config.electors.every((one) => one.name !== name)
        ? []
        : [`if it is gone for good, type \`koi-setup remove-host ${name}\``]),
    );
  if (facts.setup === '' && options.package === undefined)
    throw refused(`${name} does not have this release of koi`, 'install it with --package');
  const { config, trusted, certificate } = facts;
  const isForeign = trusted !== '' && !shareAuthority(trusted, via.facts.trusted);
  if (
    isForeign ||
    (config !== undefined && (config.name !== name || config.cluster !== via.config.cluster))
  ) {
    const what =
      config === undefined
        ? 'belongs to another cluster'
        : `is host ${config.name} of ${isForeign ? 'another cluster' : `cluster ${config.cluster}`}`;
    throw refused(
      `${host.destination} ${what}`,
      'take it out of that one first, or remove its /etc/koi/koi.yaml, /etc/koi/tls and /var/lib/koi',
    );
  }
  const isBlank =
    config === undefined || (certificate === '' && typeof via.config.tls !== 'string');
  if (isBlank && isHeard(cluster, name)) {
    throw refused(
      `another host named ${name} works in this cluster`,
      `switch it off, or \`koi-setup remove-host ${name}\`, or choose another name`,
    );
  }
  const isWitness =
    runs(facts, 'elector') &&
    !runs(facts, 'runner') &&
    !cluster?.runners.some((one) => one.name === name);
  const runsServices = !options.voteOnly && (options.vote === true || !isWitness);
  return { ...host, facts, isBlank, votes: listed !== undefined, runsServices };
}

function mayVote(certificate: string, cluster: string): boolean {
  const { identities } = certifiedNames(
    new X509Certificate(certificate).subjectAltName ?? '',
    cluster,
  );
  return identities.some(({ role }) => role === 'elector');
}

/** The steps that give the host its certificate and, if it is blank, its koi.yaml. */
async function certify(host: Newcomer, { via, members }: Survey): Promise<readonly Step[]> {
  const { name, facts, isBlank, votes } = host;
  const { cluster, tls } = via.config;
  if (!isBlank && (typeof tls === 'string' || !votes || mayVote(facts.certificate, cluster)))
    return [];
  if (typeof tls === 'string')
    throw refused(
      'this cluster has no certificates',
      `copy koi.yaml to ${name}, change the name in it, and type this again`,
    );
  const holder = [via, ...members, host].find((one) =>
    shareAuthority(one.facts.authority, via.facts.trusted),
  );
  if (holder === undefined) {
    throw refused(
      `no host that answers has the cluster's CA in ${PKI}`,
      'restore it from your backup. Without one, see "The CA is lost" in the manual, operation/certificates.md',
    );
  }
  const node = `${PKI}/nodes/${name}`;
  const { out: issued } = await ask(holder, `cat ${node}/host.pem`);
  const issue = words(
    'koi-setup',
    'pki',
    'issue',
    name,
    '--runner',
    ...(votes ? ['--elector'] : []),
  );
  const fits = issued.includes('CERTIFICATE') && (!votes || mayVote(issued, cluster));
  const keepOld = `{ ! test -e ${node} || mv ${node} ${PKI}/nodes/.${name}.$(date +%s); }`;
  const renew = words('koi-setup', 'pki', 'renew', name, '--new-key');
  const bundle = on(
    holder,
    words('koi-setup', 'pki', 'bundle', name, ...(isBlank ? [] : ['--tls-only'])),
  );
  return [
    {
      title: `makes a key and a certificate for ${name} on ${holder.name}`,
      line: on(holder, fits ? renew : inTurn(keepOld, issue)),
    },
    {
      title: `copies them${isBlank ? ' and koi.yaml' : ''} to ${name}`,
      line: `${bundle} | ${on(host, 'tar -x -C /etc/koi')}`,
    },
  ];
}

/** A host that has never run services gets those of a host that does, apart from those named in `without`. */
async function equip(
  host: Newcomer,
  { via, members, cluster }: Survey,
  without: readonly string[],
): Promise<readonly Step[]> {
  const { name, facts } = host;
  const runners = [via, ...members].filter((one) => runs(one.facts, 'runner'));
  const model = runners.find(({ config }) => config.runner.mode === 'active') ?? runners[0];
  if (!host.runsServices || model === undefined) return [];
  const present = facts.config ?? via.config;
  if (isHeard(cluster, name, 'runner') || runs(facts, 'runner')) {
    if (without.every((service) => present.runner.differs.includes(service))) return [];
    throw refused(
      `${name} runs services already`,
      'remove them there, and set runner.mode and runner.differs in its koi.yaml',
    );
  }
  const source = await sourceAt(model);
  const unknown = without.find((service) => !source.services.includes(service));
  if (unknown !== undefined)
    throw refused(
      `${model.name} has no service named ${unknown}`,
      `it has ${source.services.join(', ') || 'none'}`,
    );
  const runner = {
    ...present.runner,
    mode: 'passive' as const,
    differs: [...present.runner.differs, ...without],
  };
  const config = without.length === 0 ? present : { ...present, runner };
  const write = {
    title: `makes ${name} passive`,
    line: on(host, words('koi-setup', 'write-without', ...without)),
  };
  return [
    ...(without.length === 0 ? [] : [write]),
    ...(await stageOn(host, config, source)),
    takeOn(host, config, source, false),
  ];
}

/** The list of the other hosts stays as it is. */
function join(host: Newcomer, wanted: List): readonly Step[] {
  const { facts, name, votes } = host;
  const isCurrent = facts.config !== undefined && isSameList(facts.config.electors, wanted);
  const start = {
    title: `starts koi-elector on ${name}`,
    line: on(host, 'systemctl enable --now koi-elector'),
  };
  const stop = {
    title: `stops koi-elector on ${name}, which has no vote`,
    line: on(host, 'systemctl disable --now koi-elector'),
  };
  return [
    ...(isCurrent ? [] : [writeList(host, wanted)]),
    ...(!votes && runs(facts, 'elector') ? [stop] : []),
    ...(votes ? [runs(facts, 'elector') && !isCurrent ? restart(host, 'elector') : start] : []),
    ...(runs(facts, 'runner') && !isCurrent ? [restart(host, 'runner')] : []),
  ];
}

function startServices(host: Newcomer, { cluster, via }: Survey): readonly Step[] {
  const { name } = host;
  if (!host.runsServices) return [];
  const wasStopped =
    host.isBlank && cluster?.runners.some((one) => one.name === name && one.stopped);
  return [
    { title: `starts koi-runner on ${name}`, line: on(host, 'systemctl enable --now koi-runner') },
    ...(wasStopped
      ? [
          {
            title: `starts the services of ${name}`,
            line: on(via, words('koi-admin', 'start', name)),
          },
        ]
      : []),
  ];
}

function readiness(cluster: Cluster, { name, runsServices }: Newcomer): string | undefined {
  if (!runsServices) return whyNoVote(cluster, name);
  if (!isHeard(cluster, name, 'runner')) return `the runner of ${name} is not heard`;
  const trouble = troubleOn(cluster, name, [PROBATION_CHECK]);
  if (trouble !== undefined) {
    throw refused(
      `${name} is a member now, but a service does not work: ${trouble}`,
      `\`koi-admin failures ${name}\` shows more. koi tries it again by itself`,
    );
  }
  // In maintenance no service starts.
  return cluster.maintenance ? whyNoVote(cluster, name) : whyNotReady(cluster, name);
}
