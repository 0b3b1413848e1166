// `koi-setup remove-host`: takes a host out of the cluster, or only its vote. The host may be dead.

import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import type { Run } from '@koi/lib/terminal/terminal';
import {
  groupsIn,
  isHeard,
  isSameList,
  ledCluster,
  type Member,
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
  noteChange,
  type Unfinished,
  unfinishedChange,
} from '../hosts/elector-list.ts';
import { factsOf, PKI, runs, shareAuthority } from '../hosts/host-facts.ts';
import { waitFor } from '../hosts/host-readiness.ts';
import { inTurn, on, overSsh, words } from '../hosts/shell-host.ts';
import { type Step, takeShellSteps } from '../hosts/shell-steps.ts';
import { SSH_SURVEYOR } from '../hosts/ssh-survey.ts';
import { requireName } from '../pki/node-address.ts';

interface RemoveOptions extends SurveyOptions {
  readonly voteOnly?: boolean;
}

export const run: Run<RemoveOptions> = async (session, [name = ''], options) => {
  requireName(name);
  const { voteOnly = false } = options;
  const whole = await survey(session, SSH_SURVEYOR, options);
  if (whole.via.name === name)
    throw misused(`type this command on another host than ${name}, or name one with --via`);
  const unfinished = unfinishedChange(whole, name);
  const cluster = unfinished === undefined ? ledCluster(whole) : whole.cluster;
  requireReach(whole);
  const leaving =
    whole.members.find((one) => one.name === name) ??
    (await forgottenHost(name, whole, unfinished));
  const seen = {
    ...whole,
    members: whole.members.filter((one) => one !== leaving),
    absent: new Map([...whole.absent].filter(([one]) => one !== name)),
  };
  const wanted = seen.via.config.electors.filter((one) => one.name !== name);
  if (leaving === undefined && !whole.absent.has(name) && unfinished === undefined) {
    throw refused(
      `the cluster has no host named ${name}`,
      '`koi-admin get-cluster` lists its hosts',
    );
  }
  if (wanted.length === 0)
    throw refused(
      `${name} is the only elector`,
      'give another host a vote first: `koi-setup add-host NAME --vote`',
    );
  const note = unfinished ?? {
    command: words('koi-setup', 'remove-host', name, ...(voteOnly ? ['--vote-only'] : [])),
    hosts: name,
    destination: leaving?.destination ?? '',
    wasInMaintenance: cluster?.maintenance === true,
  };
  // The files may have the new list, and the daemons not yet.
  const wasCutShort = unfinished !== undefined && cluster?.maintenance !== false;
  const changesList =
    wasCutShort || seen.members.some(({ config }) => !isSameList(config.electors, wanted));
  const subject =
    voteOnly && leaving
      ? { host: leaving, runsServices: runs(leaving.facts, 'runner') }
      : undefined;
  return await takeShellSteps(
    session,
    [
      ...(changesList ? [] : [noteChange(seen.via, note)]),
      ...(voteOnly
        ? []
        : [...moveAuthority(name, leaving, seen), ...retireRunner(name, leaving, seen)]),
      ...(changesList ? changeList(seen, { wanted, note, subject }) : []),
      ...(leaving === undefined ? [] : [dismiss(leaving, voteOnly)]),
      ...(changesList ? [endMaintenance(seen, note)] : []),
      ...dropNotes(seen),
      ...(changesList ? adviceOn(wanted) : []),
      ...(voteOnly ? [] : [{ title: lastWords(name, leaving) }]),
    ],
    options,
  );
};

/** After an interruption the cluster may not know the host any more. */
async function forgottenHost(
  name: string,
  { user, absent }: Survey,
  unfinished: Unfinished | undefined,
): Promise<Member | undefined> {
  if (!unfinished?.destination || absent.has(name)) return undefined;
  const host = overSsh(name, unfinished.destination, user);
  const facts = await factsOf(host);
  return typeof facts !== 'string' && facts.config?.name === name
    ? { ...host, facts, config: facts.config }
    : undefined;
}

function moveAuthority(
  name: string,
  leaving: Member | undefined,
  { via, members }: Survey,
): readonly Step[] {
  const has = ({ facts }: Member) => shareAuthority(facts.authority, via.facts.trusted);
  if (typeof via.config.tls === 'string' || members.some(has)) return [];
  if (leaving === undefined || !has(leaving))
    return [
      { title: `note: no host besides ${name} has the CA in ${PKI}: make sure that you have it` },
    ];
  const unpack = inTurn(
    `rm -rf ${PKI}.new`,
    `mkdir -m 700 ${PKI}.new`,
    `tar -x -p -C ${PKI}.new`,
    `sync -f ${PKI}.new`,
    `mv -T ${PKI}.new ${PKI}`,
  );
  return [
    {
      title: `moves the CA from ${name} to ${via.name}`,
      line: `${on(leaving, `tar -c -C ${PKI} .`)} | ${on(via, unpack)}`,
    },
  ];
}

/** Throws if services would have no host, or would lose data. */
function requireSuccessors(cluster: Cluster, name: string): void {
  if (cluster.maintenance)
    throw refused(
      'maintenance is on, so koi stops no services',
      '`koi-admin maintenance off` ends it',
    );
  for (const { master, runners, replicated } of groupsIn(cluster)) {
    const others = runners.filter((one) => one.name !== name);
    const only = replicated.find(({ inSync }) => inSync.every((one) => one === name));
    if (only !== undefined)
      throw refused(
        `only ${name} has the last data of ${only.service}`,
        'wait until another host is in sync',
      );
    if (master !== name || others.some(({ rejected }) => rejected === '')) continue;
    throw refused(
      `no other host could take over from ${name}`,
      ...others.map((one) => `${one.name}: ${one.rejected}`),
    );
  }
}

function retireRunner(
  name: string,
  leaving: Member | undefined,
  { via, cluster }: Survey,
): readonly Step[] {
  const disable =
    leaving === undefined
      ? []
      : [
          {
            title: `stops koi-runner on ${name}`,
            line: on(leaving, 'systemctl disable --now koi-runner'),
          },
        ];
  if (cluster === undefined || !cluster.runners.some((one) => one.name === name)) return disable;
  const works = isHeard(cluster, name, 'runner');
  if (works) requireSuccessors(cluster, name);
  return [
    ...(works
      ? [
          {
            title: `stops the services of ${name}`,
            line: on(via, words('koi-admin', 'stop', name, '--wait')),
          },
        ]
      : []),
    ...disable,
    waitFor(via, `waits until the other hosts do without ${name}`, (now) =>
      whyStillNeeded(now, name),
    ),
    {
      title: `removes ${name} from the runners`,
      line: on(via, words('koi-admin', 'forget', name)),
    },
  ];
}

function whyStillNeeded(cluster: Cluster, name: string): string | undefined {
  if (isHeard(cluster, name, 'runner')) return `${name} is still heard`;
  for (const { master, waiting, replicated, runners } of groupsIn(cluster)) {
    const hasOthers = runners.some((one) => one.name !== name);
    if (master === name) return waiting || `${name} is still master`;
    const set = replicated.find(({ inSync }) => inSync.includes(name));
    if (set !== undefined && hasOthers) return waiting || `${set.service} still counts on ${name}`;
  }
  return undefined;
}

function dismiss(host: Member, voteOnly: boolean): Step {
  const { name, config, facts } = host;
  const record = `${config.elector.stateDirectory}/elector-record`;
  const stop = inTurn('systemctl disable --now koi-elector', words('rm', '-f', record));
  if (voteOnly) return { title: `stops koi-elector on ${name}`, line: on(host, stop) };
  // The CA of another cluster is none of this command's business.
  const authority = shareAuthority(facts.authority, facts.trusted) ? [PKI] : [];
  const files = ['host.key', 'host.pem', 'ca.pem'].map((file) => `/etc/koi/tls/${file}`);
  const removeKeys = words('rm', '-rf', ...authority, ...files);
  return {
    title: `stops koi-elector on ${name}, and removes its keys`,
    line: on(host, inTurn(stop, removeKeys, `mv ${CONFIG_FILE} ${CONFIG_FILE}.removed`)),
  };
}

function lastWords(name: string, leaving: Member | undefined): string {
  const rest =
    leaving === undefined
      ? 'it did not answer, so keep it off, or install it anew'
      : 'its services and their data are still on its disk';
  return `${name} is removed: ${rest}. Its certificate stays valid until you replace the CA`;
}
