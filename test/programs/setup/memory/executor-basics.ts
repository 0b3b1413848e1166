// What the executor does alike on all hosts in memory. Each world adds the twins of the requests that it knows.
import { factsIn } from '../../../../services/setup/src/hosts/host-facts.ts';
import type { Request } from '../../../../services/setup/src/hosts/host-request.ts';
import type { Clock } from '../../../../services/setup/src/hosts/setup-steps.ts';
import { overSsh, type ShellResult } from '../../../../services/setup/src/hosts/shell-host.ts';
import { remembering } from './remembering.ts';

export function printed(answer?: unknown): ShellResult {
  return { succeeded: true, code: 0, out: JSON.stringify(answer) ?? '', errors: '' };
}

/** Without arguments, ssh itself has failed. */
export function failed(errors = 'ssh: the connection has failed', code = 255): ShellResult {
  return { succeeded: false, code, out: '', errors };
}

function lacksTwin({ command }: Request): never {
  throw new Error(`these hosts in memory cannot do ${command[0]}`);
}

export function basicsOn(clock: Clock) {
  return {
    clock,
    sshUser: async () => 'root',
    hostAt: async (name: string, _address: string, user: string) => overSsh(name, name, user),
    request: lacksTwin,
    pipe: lacksTwin,
    pulse: () => () => {},
    // Nobody closes a terminal here.
    outlastTerminal() {},
  };
}

/** The facts of a voter whose daemons run. `runner`: that section of its koi.yaml as JSON, or empty for a witness. */
export const memberFacts = remembering(
  (name: string, voters: readonly string[], runner: string) => {
    const electors = voters.map((one, index) => ({
      name: one,
      address: `192.0.2.${index + 1}:42012`,
    }));
    const config = JSON.stringify({
      cluster: 'shop',
      name,
      tls: 'insecure',
      electors,
      runner: JSON.parse(runner || '{}'),
    });
    const units = runner === '' ? 'elector' : 'elector\nrunner';
    const files = {
      trusted: '',
      certificate: '',
      authority: '',
      unfinished: '',
      rebootDue: '',
      noteFiles: '',
    };
    return factsIn(name, {
      ...files,
      hostname: name,
      setup: 'koi-setup',
      version: '0.3.0',
      installed: '',
      configText: config,
      units,
      enabled: units,
    });
  },
);
