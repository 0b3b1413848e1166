// The kinds of steps that copy a configuration, their shell commands, and the executor that runs them.
import type { Duration } from '@koi/lib/base/time';
import { Findings, parseMessage } from '@koi/lib/services/configuration-copy';
import { refused } from '@koi/lib/terminal/command-failure';
import type { Surveyor } from '../hosts/cluster-survey.ts';
import { runLine } from '../hosts/local-shell.ts';
import { type Clock, REAL_CLOCK } from '../hosts/setup-steps.ts';
import { type Host, on, type Said, words } from '../hosts/shell-host.ts';
import { SSH_SURVEYOR } from '../hosts/ssh-survey.ts';

/** A comparison includes a trial start of the server. */
const ANSWER_MAX: Duration = 300_000;

/** The primary's files on their way to a host. */
export interface Transfer {
  readonly primary: Host;
  readonly host: Host;
  readonly service: string;
  /** The text of koi-service.yaml, if the primary does not have the service yet. */
  readonly serviceText?: string | undefined;
  /** Of the command that receives the files. */
  readonly options?: readonly string[];
}

export type ConfigurationWork =
  | { readonly kind: 'list-config'; readonly host: Host }
  | ({ readonly kind: 'compare-config' | 'take-config' } & Transfer)
  | { readonly kind: 'reload-config'; readonly host: Host; readonly service: string };

export interface ConfigurationExecutor extends Surveyor {
  readonly clock: Clock;
  run(work: ConfigurationWork): Promise<Said>;
}

export function configurationLine(work: ConfigurationWork): string {
  const setup = (host: Host, ...rest: readonly string[]) => on(host, words('koi-setup', ...rest));
  if (work.kind === 'list-config') return setup(work.host, work.kind);
  if (work.kind === 'reload-config') return setup(work.host, work.kind, work.service);
  const { primary, host, service, serviceText, options = [] } = work;
  const pack = setup(primary, 'pack-config', service, ...(serviceText ? [serviceText] : []));
  return `${pack} | ${setup(host, work.kind, ...options)}`;
}

export const SSH_CONFIGURATION: ConfigurationExecutor = {
  ...SSH_SURVEYOR,
  clock: REAL_CLOCK,
  run: (work) => runLine(configurationLine(work), ANSWER_MAX),
};

/** Changes nothing. */
export async function compareOn(
  executor: Pick<ConfigurationExecutor, 'run'>,
  transfer: Transfer,
): Promise<Findings> {
  const { succeeded, out, errors } = await executor.run({ ...transfer, kind: 'compare-config' });
  const findings = succeeded ? parseMessage(Findings, out) : undefined;
  if (findings !== undefined) return findings;
  const { primary, host, service } = transfer;
  const subject = host === primary ? `on ${host.name}` : `of ${primary.name} for ${host.name}`;
  throw refused(`cannot check the configuration of ${service} ${subject}\n${errors}`);
}

/** Each sentence with the host that it is about. */
export function about({ name }: Host, sentences: readonly string[]): readonly string[] {
  return sentences.map((sentence) => `${name}: ${sentence}`);
}
