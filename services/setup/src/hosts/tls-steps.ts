// The steps that replace the TLS files of a running host.
import type { Member } from './cluster-entrance.ts';
import { mayVote } from './host-facts.ts';
import type { Step } from './host-work.ts';
import type { Host } from './shell-host.ts';

interface Voter {
  readonly name: string;
  readonly votes: boolean;
}

/** Returns the step that makes a host trust the same CAs as the directory on `holder`. */
export function giveAuthorities(host: Host, holder: Host, title: string): Step {
  return { kind: 'replace-tls', host, from: holder, part: 'authorities', title };
}

/** Returns the step that makes the entry of a host on `holder` one of the newest CA, with the roles that it needs. */
export function enrol({ name, votes }: Voter, holder: Host, issued: string, cluster: string): Step {
  const title = `prepares a new certificate for ${name} on ${holder.name}`;
  return issued !== '' && (!votes || mayVote(issued, cluster))
    ? { kind: 'renew-certificate', host: holder, name, title }
    : { kind: 'issue-certificate', host: holder, name, votes, title };
}

/** Returns the step that gives a host a new key, with a certificate according to its entry on `holder`. */
export function giveKey(host: Host, holder: Host): Step {
  const title = `gives ${host.name} a new key and certificate, which its daemons load without a restart`;
  return { kind: 'replace-tls', host, from: holder, part: 'key', title };
}

/**
 * Returns the step that starts a host's failed daemons, if one that is enabled does not run. A power cut may have come
 * between the arrival of its key and that of its certificate.
 */
export function reviveDaemons(host: Member): readonly Step[] {
  const { units, enabled } = host.facts;
  if (enabled.split('\n').every((daemon) => units.includes(daemon))) return [];
  return [
    {
      kind: 'start-failed',
      host,
      title: `starts koi's daemons on ${host.name}, if they have failed`,
    },
  ];
}
