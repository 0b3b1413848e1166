// `koi-setup replace-ca`: replaces the CA and the keys of all hosts while the services run, and then tests that each
// elector refuses the old CA. All hosts trust both CAs before any of them gets a new key, and all have loaded their new
// keys before any stops trusting the old CA. A repeated command takes every step again, but with the same new CA.
import { deepEqual } from '@koi/lib/base/deep-equal';
import type { Duration } from '@koi/lib/base/time';
import { refused } from '@koi/lib/terminal/command-failure';
import type { CommandRun, Run } from '@koi/lib/terminal/terminal';
import {
  holdersAfterSpread,
  holdersAmong,
  requireHolder,
  spreadAuthority,
} from '../hosts/authority-copies.ts';
import { identityOf } from '../hosts/cluster-entrance.ts';
import {
  keeperOf,
  type Member,
  requireLeaderView,
  type Survey,
  type SurveyOptions,
  survey,
} from '../hosts/cluster-survey.ts';
import { isReplacingAuthority, isSignedByAny, runs } from '../hosts/host-facts.ts';
import { interpreterOn } from '../hosts/host-interpreter.ts';
import { answerFrom, answerTo, type Request, requestLine } from '../hosts/host-request.ts';
import type { Executor, HostWork } from '../hosts/host-work.ts';
import { rememberHosts } from '../hosts/known-clusters.ts';
import {
  type Interpreter,
  remark,
  type StepOf,
  takeSteps,
  waitOutcome,
} from '../hosts/setup-steps.ts';
import type { Host } from '../hosts/shell-host.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import { enrol, giveAuthorities, giveKey, reviveDaemons } from '../hosts/tls-steps.ts';
import { ReplacementAnswer, type ReplacementRequest } from '../own-host/replacement-request.ts';
import { HOST_FILES } from '../pki/pki-config.ts';

/** The daemons look at their files every five seconds. */
const LOADING_MAX: Duration = 60_000;

type Work =
  | HostWork
  | { readonly kind: 'replacement'; readonly host: Host; readonly body: ReplacementRequest }
  /** Makes this machine know the cluster by the CAs that the host trusts by then. */
  | { readonly kind: 'remember'; readonly host: Member };

type Step = StepOf<Work>;

/** What the survey has found. */
interface Replacement {
  readonly seen: Survey;
  /** The host on which the new CA is made. */
  readonly holder: Member;
  /** The administrators and readers, each with the hosts whose copy of the CA knows them. */
  readonly people: ReadonlyMap<string, readonly string[]>;
  /** The certificate that the holder's directory has for each member, or an empty text. */
  readonly issued: readonly string[];
}

/** Runs `koi-setup replace-ca` over ssh. */
export const run: Run<SurveyOptions> = (session, _, options) =>
  replaceAuthority(sshWith(options), session, options);

/** Replaces the CA and all keys, or continues to do so. Throws unless every host can take part. */
export async function replaceAuthority(
  executor: Executor,
  session: CommandRun,
  options: SurveyOptions,
): Promise<undefined> {
  const steps = planReplacement(await surveyReplacement(executor, session, options));
  return await takeSteps(session, interpreterFor(executor, session), steps, options);
}

async function surveyReplacement(
  executor: Executor,
  session: CommandRun,
  options: SurveyOptions,
): Promise<Replacement> {
  const seen = await surveyWithLeader(executor, session, options);
  const { via, members, absent } = seen;
  for (const [name, why] of absent)
    throw refused(
      why,
      `without a new key, ${name} would be cut off, and it would go on trusting the old CA`,
      `bring it back, or remove it with \`koi-setup remove-host ${name}\` and add it again later`,
    );
  // The members are sorted, so two commands that run at once choose the same host, and make only one CA.
  const holder = requireHolder(members, via);
  const isContinued = isReplacingAuthority(holder.facts);
  for (const member of members) {
    requireFit(member, holder, isContinued);
    // This fails if the host or one of its daemons has an earlier release.
    await ask(executor, member, { step: 'ask-daemons' });
  }
  const people = new Map<string, readonly string[]>();
  for (const host of holdersAmong(members, via.facts.trusted)) {
    const { people: known = [] } = await ask(executor, host, { step: 'list-people' });
    for (const name of known) people.set(name, [...(people.get(name) ?? []), host.name]);
  }
  const issued = await Promise.all(members.map(({ name }) => executor.issued(holder, name)));
  return { seen, holder, people, issued };
}

/**
 * Surveys the cluster, and throws unless somebody leads: only the leader knows all hosts. A power cut during an earlier
 * run may have left a host with a key that does not fit its certificate, so that it cannot ask the leader.
 */
async function surveyWithLeader(
  executor: Executor,
  session: CommandRun,
  options: SurveyOptions,
): Promise<Survey> {
  const first = await survey(session, executor, options);
  const other = first.members.find(
    ({ facts, destination }) => destination !== '' && runs(facts, 'elector'),
  );
  const isContinued = first.members.some(({ facts }) => isReplacingAuthority(facts));
  const seen =
    isContinued && first.cluster === undefined && other !== undefined
      ? await survey(session, executor, {
          ...options,
          via: `${other.user}@${other.name}=${other.destination}`,
        })
      : first;
  if (isContinued && !seen.cluster?.leader && seen.absent.size === 0)
    throw refused(
      'nobody leads',
      'if koi-elector does not start on a host, run `koi-setup renew-certificates`, which repairs its key',
      'then run this command again',
    );
  if (seen.absent.size === 0) requireLeaderView(seen);
  return seen;
}

/** Throws if the replacement would cut this host off, or could not be tested on it. */
function requireFit({ name, config, facts }: Member, holder: Member, isContinued: boolean): void {
  const paths = Object.entries(HOST_FILES).map(([key, path]) => [key, `/etc/koi/${path}`]);
  if (!deepEqual(config.tls, Object.fromEntries(paths)))
    throw refused(
      `${name} does not use the certificates in /etc/koi/tls`,
      'replace the CA by hand, as described in the manual, operation/certificates.md',
    );
  if (!isSignedByAny(facts.certificate, holder.facts.authority))
    throw refused(
      `${name} has no certificate from the CA on ${holder.name}`,
      'run `koi-setup renew-certificates` first',
    );
  if (!isContinued && config.electors.some((one) => one.name === name) && !runs(facts, 'elector'))
    throw refused(
      `koi-elector is not running on ${name}, so it cannot be tested`,
      'start it there with `systemctl start koi-elector`',
    );
}

function planReplacement({ seen, holder, people, issued }: Replacement): readonly Step[] {
  const { via, members } = seen;
  const { electors } = via.config;
  const hosts = members.map((member) => keeperOf(member, seen));
  const spread = spreadAuthority(holder, hosts);
  const holders = holdersAfterSpread(holder, hosts);
  // The holder needs its copy to the end, even if it is a witness.
  const isLast = (step: Step) => step.kind === 'drop-authority' && step.host.name === holder.name;
  const copies = spread.filter((step) => !isLast(step));
  const on = (host: Host, body: ReplacementRequest, title: string): Step => ({
    kind: 'replacement',
    host,
    body,
    title,
  });
  const loaded = (what: string, step: 'ask-trust' | 'ask-daemons' = 'ask-daemons') =>
    members.map(
      (host): Step => ({
        ...on(host, { step }, `waits until the daemons on ${host.name} have loaded ${what}`),
        limit: LOADING_MAX,
      }),
    );
  const remember: Step = {
    kind: 'remember',
    host: via,
    title: "updates this machine's list of known clusters",
  };
  const untilRetired: readonly Step[] = [
    isReplacingAuthority(holder.facts)
      ? on(
          holder,
          { step: 'begin' },
          `continues the unfinished replacement, with the new CA on ${holder.name}`,
        )
      : on(holder, { step: 'begin' }, `creates a new CA on ${holder.name}`),
    ...copies,
    ...members.map((host) => giveAuthorities(host, holder, `makes ${host.name} trust the new CA`)),
    remember,
    ...loaded('the new CA', 'ask-trust'),
    ...hosts.map((host, index) => enrol(host, holder, issued[index] ?? '', via.config.cluster)),
    ...members.flatMap((host) => [giveKey(host, holder), ...reviveDaemons(host)]),
    ...loaded('their new key'),
    on(holder, { step: 'retire' }, `retires the old CA on ${holder.name}`),
    ...copies,
    ...members.map((host) =>
      giveAuthorities(host, holder, `makes ${host.name} stop trusting the old CA`),
    ),
    ...loaded('that change'),
    ...electors.map(
      ({ name, address }): Step => ({
        ...on(
          holder,
          { step: 'try-elector', name, address },
          `checks that the elector ${name} accepts a new certificate, and refuses an old one`,
        ),
        limit: LOADING_MAX,
      }),
    ),
  ];
  const leaves = 'the old keys may still be accepted';
  return [
    ...(people.size === 0
      ? []
      : [remark(`note: the certificates of ${[...people.keys()].join(', ')} will stop working`)]),
    ...untilRetired.map((step) => ({ ...step, leaves })),
    remember,
    ...spread.filter(isLast),
    ...holders.map((host) => on(host, { step: 'end' }, `deletes the old CA's key on ${host.name}`)),
    remark(
      `the CA and the keys of ${namesOf(members)} have been replaced. ` +
        `Each elector (${namesOf(electors)}) has just refused a certificate from the old CA`,
    ),
    ...adviceOn(people, holders),
  ];
}

function adviceOn(people: Replacement['people'], holders: readonly Host[]): readonly Step[] {
  const named = [...people].map(([name, knownOn]) => {
    const host = holders.findLast((one) => knownOn.includes(one.name));
    return `${name} (${host === undefined ? 'needs a new `pki issue`' : `on ${host.name}`})`;
  });
  const locked = remark(
    `these administrators and readers are now locked out: ${named.join(', ')}. ` +
      'For each one who should keep access, run this on the host in parentheses: ' +
      '`koi-setup pki renew NAME && koi-setup pki bundle NAME --tls-only --to NAME.tar`',
  );
  return [
    ...(people.size === 0 ? [] : [locked]),
    remark(
      'on other workstations, add --via HOST to the next command, because they know the cluster by its old CA',
    ),
  ];
}

function namesOf(all: readonly { readonly name: string }[]): string {
  return all.map(({ name }) => name).join(', ');
}

function requestOf(host: Host, body: ReplacementRequest): Request {
  const locks = ['begin', 'retire', 'end'].includes(body.step);
  return { host, command: ['replace-ca-step'], body, locks };
}

function ask(executor: Executor, host: Host, body: ReplacementRequest) {
  return answerTo(executor, requestOf(host, body), ReplacementAnswer);
}

function interpreterFor(executor: Executor, session: CommandRun): Interpreter<Work> {
  const common = interpreterOn(executor);
  return {
    clock: executor.clock,
    commandOf(work) {
      if (work.kind === 'remember') return undefined;
      return work.kind === 'replacement'
        ? requestLine(requestOf(work.host, work.body))
        : common.commandOf(work);
    },
    async attempt(work, waited) {
      if (work.kind === 'replacement') {
        const said = await executor.request(requestOf(work.host, work.body));
        if (!said.succeeded) return { kind: 'failed', said };
        return waitOutcome(answerFrom(work.host.name, said, ReplacementAnswer).missing);
      }
      if (work.kind !== 'remember') return await common.attempt(work, waited);
      const facts = await executor.facts(work.host);
      if (typeof facts === 'string')
        return { kind: 'failed', said: { succeeded: false, code: 1, out: '', errors: facts } };
      await rememberHosts(session, identityOf({ ...work.host, facts }), (known) => known);
      return { kind: 'done' };
    },
  };
}
