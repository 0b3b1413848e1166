// `koi-setup renew-certificates`: gives all hosts certificates that outlast the cluster, and spreads the CA.
import { X509Certificate } from 'node:crypto';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Run } from '@koi/lib/terminal/terminal';
import {
  holdersAfterSpread,
  holdersAmong,
  requireHolder,
  spreadAuthority,
} from '../hosts/authority-copies.ts';
import { identityOf } from '../hosts/cluster-entrance.ts';
import { keeperOf, type Member, type SurveyOptions, survey } from '../hosts/cluster-survey.ts';
import { certificatesIn, isSignedByAny, mayVote } from '../hosts/host-facts.ts';
import { commandOn, type Prepare } from '../hosts/host-interpreter.ts';
import type { Step } from '../hosts/host-work.ts';
import { rememberHosts } from '../hosts/known-clusters.ts';
import { remark } from '../hosts/setup-steps.ts';
import { sshWith } from '../hosts/ssh-executor.ts';
import { enrol, giveAuthorities, giveKey, reviveDaemons } from '../hosts/tls-steps.ts';

/** Surveys the cluster, and returns the steps of `renew-certificates`. Throws unless all hosts and the CA are there. */
export const prepare: Prepare<SurveyOptions> = async (executor, session, _, options) => {
  const seen = await survey(session, executor, options);
  const { via, members, absent } = seen;
  const [[, why] = []] = absent;
  if (why !== undefined)
    throw refused(
      why,
      'all hosts need their new certificates: repair that host, or remove it from the cluster',
    );
  const { cluster } = via.config;
  const holder = requireHolder([via, ...members], via);
  // From now on, this machine also knows the CA by its key, which stays when its certificate is renewed.
  if (!options.dryRun) await rememberHosts(session, identityOf(via), (known) => known);
  const hosts = members.map((member) => keeperOf(member, seen));
  const others = holdersAmong(members, via.facts.trusted).filter(
    ({ name }) => name !== holder.name,
  );
  const installing = hosts.map(async (host): Promise<readonly Step[]> => {
    const { name, votes } = host;
    const [issued = '', ...elsewhere] = await Promise.all(
      [holder, ...others].map((one) => executor.issued(one, name)),
    );
    const entries = [issued, ...elsewhere.filter(Boolean)];
    if (!mayKeepKey(host, holder, entries) || (votes && !mayVote(issued, cluster)))
      return [enrol(host, holder, issued, cluster), giveKey(host, holder), ...reviveDaemons(host)];
    const title = `gives ${name} its new certificate, which its daemons load without a restart`;
    return [{ kind: 'replace-tls', host, from: holder, part: 'certificate', title }];
  });
  const spread = spreadAuthority(holder, hosts);
  const keeper = holdersAfterSpread(holder, hosts).at(-1) ?? holder;
  const isReplacing = certificatesIn(holder.facts.authority).length > 1;
  return [
    {
      kind: 'renew-all',
      host: holder,
      title: `renews the certificates and the CA on ${holder.name}`,
    },
    // A new CA has to be on several hosts, and trusted by all, before any of them depends on it.
    ...spread.filter(({ kind }) => isReplacing && kind === 'copy-authority'),
    ...members.map((host) =>
      giveAuthorities(host, holder, `gives ${host.name} the CA's certificate`),
    ),
    ...(await Promise.all(installing)).flat(),
    ...spread,
    remark(
      'administrators and readers keep their certificates. To give one of them a new one, ' +
        `run \`koi-setup pki bundle NAME --tls-only --to NAME.tar\` on ${keeper.name}`,
    ),
  ];
};

/**
 * Whether the newest CA has signed the host's key already, and the host's entries in all copies of the CA's directory
 * are for that key. Otherwise somebody wants it replaced, by `pki renew --ca` or `--new-key` on one of the holders.
 */
function mayKeepKey({ facts }: Member, holder: Member, entries: readonly string[]): boolean {
  const newest = new X509Certificate(holder.facts.authority).toString();
  if (![facts.certificate, ...entries].every((one) => isSignedByAny(one, newest))) return false;
  const { publicKey } = new X509Certificate(facts.certificate);
  return entries.every((one) => new X509Certificate(one).publicKey.equals(publicKey));
}

/** Runs `koi-setup renew-certificates` over ssh. */
export const run: Run<SurveyOptions> = (session, args, options) =>
  commandOn(sshWith(options), prepare)(session, args, options);
