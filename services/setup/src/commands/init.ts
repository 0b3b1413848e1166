// `koi-setup init`: sets up a cluster over ssh. Steps that are already done have no effect.
import { lacksReceiver } from '@koi/lib/config/config';
import type { PresetName } from '@koi/lib/config/timing-rules';
import { misused, refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import { latestHolder, spreadAuthority } from '../hosts/authority-copies.ts';
import { identityOf, optionFor } from '../hosts/cluster-entrance.ts';
import { electorCountAdvice, writeTimes } from '../hosts/elector-list.ts';
import { chooseTimes } from '../hosts/first-times.ts';
import { type Facts, PKI, runs, shareAuthority } from '../hosts/host-facts.ts';
import { interpreterOn } from '../hosts/host-interpreter.ts';
import { loginHints, readHost, type WrittenHost } from '../hosts/host-login.ts';
import type { Executor, Step } from '../hosts/host-work.ts';
import { formatOf, installation } from '../hosts/installation.ts';
import { isSameCluster, knownClusters, rememberHosts } from '../hosts/known-clusters.ts';
import { logInToNewHost, nodeByLogin } from '../hosts/new-host.ts';
import { portTrial } from '../hosts/open-ports.ts';
import {
  askReceiver,
  readReceiver,
  receiverSteps,
  testSteps,
  type WantedReceiver,
} from '../hosts/receiver-setup.ts';
import { remark, type StepOptions, takeSteps } from '../hosts/setup-steps.ts';
import { type Host, requireUser } from '../hosts/shell-host.ts';
import { SSH } from '../hosts/ssh-executor.ts';
import { requireSupportedRelease } from '../hosts/supported-release.ts';
import { requireName, type WantedNode } from '../pki/node-address.ts';

interface InitOptions extends StepOptions {
  readonly cluster?: string;
  /** Whether `apply` takes the next steps, so that the user needs no advice on them. */
  readonly isFollowed?: boolean;
  readonly notify?: string;
  readonly package?: string;
  readonly times?: PresetName;
  readonly user?: string;
  readonly witness?: readonly string[];
}

/** One of the first hosts. */
interface Founder extends Host {
  readonly address: string | undefined;
  readonly facts: Facts;
  readonly isWitness: boolean;
}

/** Runs `koi-setup init` over ssh: sets up a new cluster on these hosts. */
export const run: Run<InitOptions> = (session, hosts, options) =>
  init(SSH, session, hosts, options);

/**
 * Sets up a cluster on the hosts in `written` and the witnesses: installs koi, makes certificates and koi.yaml, starts
 * the daemons, and remembers the hosts. Repeating it is safe.
 */
export async function init(
  executor: Executor,
  session: CommandRun,
  written: readonly string[],
  options: InitOptions,
): Promise<undefined> {
  const wanted = [...written, ...(options.witness ?? [])].map(readHost);
  if (new Set(wanted.map(({ name }) => name)).size < wanted.length)
    throw misused('a host is listed twice');
  if (options.cluster !== undefined) requireName(options.cluster);
  if (options.package !== undefined) formatOf(options.package);
  requireUser(options.user);
  const given = options.notify === undefined ? undefined : readReceiver(options.notify);
  const hosts: Founder[] = [];
  // One after the other, because ssh may ask about each host's key.
  for (const one of wanted) {
    const likely = hosts[0]?.user ?? wanted.find(({ user }) => user !== undefined)?.user;
    const host = await reach(executor, session, { ...one, user: one.user ?? options.user }, likely);
    hosts.push({ ...host, isWitness: hosts.length >= written.length });
  }
  const [first] = hosts;
  if (first === undefined) throw misused('no hosts were given');
  if (options.package === undefined) requireSupportedRelease(hosts);
  for (const host of hosts) requireNoOtherCluster(host, first);
  for (const host of hosts) requireFit(host, first);
  const nodes = await Promise.all(hosts.map((host) => nodeOf(executor, host, first)));
  const { preset, advice } = await chooseTimes(executor, hosts, options);
  const timesAdvice = advice === undefined ? [] : [remark(advice)];
  // The other hosts get a copy of the first one's koi.yaml.
  const isOpen = lacksReceiver(first.facts.config?.notify);
  const receiver = given ?? (isOpen && !options.dryRun ? await askReceiver(session) : undefined);
  const test = receiver === undefined ? [] : testSteps(first, receiver);
  const take = (steps: readonly Step[]) =>
    takeSteps(session, interpreterOn(executor), steps, options);
  await take(stepsFor(hosts, first, nodes, { preset, receiver }, options));
  if (options.dryRun) return await take([...test, ...timesAdvice]);
  const option = await remember(executor, session, hosts, first);
  await take([...electorCountAdvice(nodes), ...timesAdvice, ...test]);
  if (options.isFollowed) return;
  return await take([
    remark(
      `next: run \`koi-setup add-service postgresql${option}\`, or name another agent. ` +
        `To see the cluster, run \`koi-setup status${option}\``,
    ),
  ]);
}

async function reach(
  executor: Executor,
  session: CommandRun,
  written: WrittenHost,
  likely: string | undefined,
): Promise<Omit<Founder, 'isWitness'>> {
  const { address } = written;
  const { host, facts } = await logInToNewHost(session, executor, { ...written, likely }, address);
  if (typeof facts === 'string') throw refused(facts, ...loginHints(host, facts));
  return { ...host, address, facts };
}

function requireNoOtherCluster({ name, facts }: Founder, first: Founder): void {
  if (facts.trusted === '' || shareAuthority(facts.trusted, first.facts.authority)) return;
  throw refused(
    `${name} already belongs to a cluster, and ${first.name} does not have that cluster's certificate authority (CA)`,
    'to bring back a host that was reinstalled, run `koi-setup add-host NAME`',
    `if another host has ${PKI}, list that host first. If the directory is lost, ` +
      'see "The CA is lost" in the manual, operation/certificates.md',
  );
}

/** Throws if the host is not an elector of the first host's existing cluster, or is a witness that runs koi-runner. */
function requireFit({ name, facts, isWitness }: Founder, first: Founder): void {
  const { authority, config } = first.facts;
  if (authority !== '' && config?.electors.every((one) => one.name !== name))
    throw refused(
      `${first.name} already belongs to a cluster, and ${name} is not one of its voting hosts`,
      `to add it, run \`koi-setup add-host ${name} ${isWitness ? '--vote-only' : '--vote'}\``,
    );
  if (isWitness && runs(facts, 'runner'))
    throw refused(
      `${name} cannot be a witness, because it runs koi-runner`,
      `list it before --witness, or first remove it with \`koi-setup remove-host ${name}\``,
    );
}

/**
 * Returns the host's entry for the elector list. The first host resolves the names, unless its koi.yaml has the
 * addresses already. A name that it cannot resolve gets the address of the ssh login.
 */
async function nodeOf(executor: Executor, host: Founder, first: Founder): Promise<WantedNode> {
  const { name, address } = host;
  if (address !== undefined || first.facts.config !== undefined) return { name, address };
  return (await executor.knowsName(first, name))
    ? { name, address }
    : await nodeByLogin(executor, host);
}

function stepsFor(
  hosts: readonly Founder[],
  first: Founder,
  nodes: readonly WantedNode[],
  { preset, receiver }: { preset: PresetName | undefined; receiver: WantedReceiver | undefined },
  { cluster, package: file }: InitOptions,
): readonly Step[] {
  // The other hosts get the times with their first koi.yaml.
  const timed = hosts.filter((host) => host === first || host.facts.certificate !== '');
  return [
    ...hosts.map((host) => installation(host, file)),
    {
      kind: 'create-cluster',
      host: first,
      cluster,
      nodes,
      title: `creates the certificates and koi.yaml on ${first.name}`,
    },
    ...(preset === undefined ? [] : timed.map((host) => writeTimes(host, { preset }))),
    // The first host has its files by now, unless the step before was cut short.
    ...hosts.map(
      (host): Step => ({
        kind: 'copy-first-bundle',
        host,
        from: first,
        title:
          host === first
            ? `checks that ${host.name} has its certificate`
            : `copies the certificate and koi.yaml to ${host.name}`,
      }),
    ),
    ...spreadAuthority(
      latestHolder(hosts, first.facts.authority) ?? first,
      hosts.map((host) => ({ ...host, votes: true, runsServices: !host.isWitness })),
    ),
    ...(receiver === undefined ? [] : receiverSteps(hosts, receiver)),
    portTrial({ newcomers: hosts, members: [] }),
    ...hosts.map(
      (host): Step => ({
        kind: 'enable',
        host,
        daemons: host.isWitness ? ['elector'] : ['elector', 'runner'],
        title: `starts koi on ${host.name}${host.isWitness ? ', as a witness' : ''}`,
      }),
    ),
    { kind: 'show-cluster', host: first, title: 'waits for a leader, and shows the cluster' },
  ];
}

/**
 * Stores the hosts among this user's known clusters. Returns the option by which later commands select the cluster, or
 * '' if they need none.
 */
async function remember(
  executor: Executor,
  session: CommandRun,
  hosts: readonly Host[],
  first: Host,
): Promise<string> {
  const facts = await executor.facts(first);
  if (typeof facts === 'string' || facts.config === undefined)
    throw refused(
      typeof facts === 'string' ? facts : `${first.name} has no configuration`,
      'fix the problem, then run the same command again to continue',
    );
  const identity = identityOf({ facts, config: facts.config });
  await rememberHosts(session, identity, (known) => [...known, ...hosts]);
  const all = knownClusters(session);
  const own = all.find((one) => isSameCluster(one, identity));
  if (own === undefined) return ` --via ${first.user}@${first.destination}`;
  return all.length === 1 ? '' : ` ${optionFor(own, all)}`;
}
