// Asks a host, in one call, what it has of koi.
import type { Config } from '@koi/lib/config/config';
import { ConfigError } from '@koi/lib/config/config-error';
import { parseConfig } from '@koi/lib/config/config-file';
import { CONFIG_FILE } from '@koi/lib/terminal/config-choice';
import { parseDocument } from 'yaml';
import { ask, type Host } from './shell-host.ts';

export const PKI = '/etc/koi/pki';

/** Exists on the host that began a change of the elector list, until that is complete. */
export const UNFINISHED = '/etc/koi/unfinished-change';

/** Exists on a host that has taken services, until they have been seen to work there. */
export const UNWATCHED = '/etc/koi/unwatched-services';

/** Exists until a host's next boot. It has a RebootMark. */
export const REBOOT_DUE = '/run/koi-reboot-due';

const QUESTIONS = {
  hostname: 'uname -n',
  setup: 'command -v koi-setup',
  config: `cat ${CONFIG_FILE}`,
  trusted: 'cat /etc/koi/tls/ca.pem',
  certificate: 'cat /etc/koi/tls/host.pem',
  authority: `cat ${PKI}/ca.pem`,
  unfinished: `cat ${UNFINISHED}`,
  rebootDue: `cat ${REBOOT_DUE}`,
  units: 'for unit in elector runner; do systemctl -q is-active koi-$unit && echo $unit; done',
  enabled: 'for unit in elector runner; do systemctl -q is-enabled koi-$unit && echo $unit; done',
};

/** No file has this byte. It also separates the answers from what a login prints. */
const SEPARATOR = '\0';

/** What a host has printed for each question. */
export type Answers = Readonly<Record<keyof typeof QUESTIONS, string>>;

export type Facts = Omit<Answers, 'config'> & {
  /** Undefined: it has no settings yet. */
  readonly config: Config | undefined;
};

/** The facts, or why there are none. */
export async function factsOf(host: Host): Promise<Facts | string> {
  const line = Object.values(QUESTIONS).map(
    (question) => `printf '\\000'; { ${question}; } 2>/dev/null`,
  );
  const { succeeded, out, errors } = await ask(host, `${line.join('; ')}; true`);
  const place = ['', host.name].includes(host.destination) ? '' : ` at ${host.destination}`;
  if (!succeeded) return `cannot log in to ${host.name}${place}: ${errors.split('\n').at(-1)}`;
  const answers = out.split(SEPARATOR).slice(1);
  const entries = Object.keys(QUESTIONS).map((key, index) => [key, answers[index]?.trim() ?? '']);
  return factsIn(host.name, Object.fromEntries(entries));
}

/** The facts, or what is wrong with the host's koi.yaml. */
export function factsIn(name: string, found: Answers): Facts | string {
  try {
    const isEmpty = parseDocument(found.config).contents === null;
    return {
      ...found,
      config: isEmpty ? undefined : parseConfig(found.config, CONFIG_FILE, found.hostname),
    };
  } catch (error) {
    if (!(error instanceof ConfigError)) throw error;
    return `on ${name}: ${error.message.split('\n')[0]}`;
  }
}

export function runs({ units }: Facts, daemon: 'elector' | 'runner'): boolean {
  return units.split('\n').includes(daemon);
}

/** Whether two files of CAs have one in common. */
export function shareAuthority(one: string, other: string): boolean {
  const certificatesIn = (pem: string) =>
    (pem.match(/-----BEGIN CERTIFICATE-----[^-]+-----END CERTIFICATE-----/g) ?? []).map((text) =>
      text.replace(/\s/g, ''),
    );
  return certificatesIn(one).some((text) => certificatesIn(other).includes(text));
}
