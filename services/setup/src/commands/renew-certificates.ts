// `koi-setup renew-certificates`: gives all hosts certificates that outlast the cluster, and spreads the CA.
import { refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import { latestHolder, spreadAuthority } from '../hosts/authority-copies.ts';
import { identityOf } from '../hosts/cluster-entrance.ts';
import { keeperOf, type Member, type SurveyOptions, survey } from '../hosts/cluster-survey.ts';
import { LOST_AUTHORITY, mayVote, PKI } from '../hosts/host-facts.ts';
import { commandOn, type Prepare } from '../hosts/host-interpreter.ts';
import type { Step } from '../hosts/host-work.ts';
import { rememberHosts } from '../hosts/known-clusters.ts';
import { remark } from '../hosts/setup-steps.ts';
import { sshWith } from '../hosts/ssh-executor.ts';

/** Surveys the cluster, and returns the steps of `renew-certificates`. Throws unless all hosts and the CA are there. */
export const prepare: Prepare<SurveyOptions> = async (executor, session, _, options) => {
  const { via, members, absent } = await survey(session, executor, options);
  const [[, why] = []] = absent;
  if (why !== undefined)
    throw refused(
      why,
      'all hosts need their new certificates: repair that host, or remove it from the cluster',
    );
  const { cluster, tls } = via.config;
  if (typeof tls === 'string') throw refused('this cluster does not use certificates');
  const holder = latestHolder([via, ...members], via.facts.trusted);
  if (holder === undefined)
    throw refused(
      `none of the hosts has the cluster's certificate authority (CA) in ${PKI}`,
      LOST_AUTHORITY,
    );
  // From now on, this machine also knows the CA by its key, which stays when its certificate is renewed.
  if (!options.dryRun) await rememberHosts(session, identityOf(via), (known) => known);
  const hosts = members.map((member) => keeperOf(member, via));
  // A host that was added through another copy of the CA may be unknown to this one.
  const issuing = hosts.map(async ({ name, votes }): Promise<readonly Step[]> => {
    const issued = await executor.issued(holder, name);
    if (issued !== '' && (!votes || mayVote(issued, cluster))) return [];
    const title = `creates a key and a certificate for ${name} on ${holder.name}`;
    return [{ kind: 'issue-certificate', host: holder, name, votes, title }];
  });
  const trust = (host: Member): Step => ({
    kind: 'replace-tls',
    host,
    from: holder,
    files: ['ca.pem'],
    title: `gives ${host.name} the CA's certificate`,
  });
  const install = (host: Member): Step => ({
    kind: 'replace-tls',
    host,
    from: holder,
    files: ['host.key', 'host.pem'],
    title: `gives ${host.name} its new certificate, which its daemons load without a restart`,
  });
  return [
    {
      kind: 'renew-all',
      host: holder,
      title: `renews the certificates and the CA on ${holder.name}`,
    },
    ...(await Promise.all(issuing)).flat(),
    ...spreadAuthority(holder, hosts),
    // While a CA is being replaced, all hosts have to trust the new one before any of them uses it.
    ...members.map(trust),
    ...members.map(install),
    remark(
      'administrators and readers keep their certificates. To give one of them the new one, ' +
        `run \`koi-setup pki bundle NAME --tls-only\` on ${holder.name}`,
    ),
  ];
};

/** Runs `koi-setup renew-certificates` over ssh. */
export const run: Run<SurveyOptions> = (session, args, options) =>
  commandOn(sshWith(options), prepare)(session, args, options);
