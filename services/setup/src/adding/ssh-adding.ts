// The shell commands of `add-service`, and the executor that runs them on real hosts.
import type { Duration } from '@koi/lib/base/time';
import { EXIT, refused } from '@koi/lib/terminal/command-failure';
import { about, compareOn } from '../configuration/configuration-work.ts';
import { checkNewStandby, newStandbyEnds } from '../configuration/new-standby.ts';
import { pipeLine } from '../hosts/host-request.ts';
import { runLine } from '../hosts/local-shell.ts';
import { REAL_CLOCK } from '../hosts/setup-steps.ts';
import { on, type Said, words } from '../hosts/shell-host.ts';
import { lineOf } from '../hosts/shell-lines.ts';
import { SSH } from '../hosts/ssh-executor.ts';
import { SSH_SURVEYOR } from '../hosts/ssh-survey.ts';
import type { AddingAction, AddingExecutor, HostRequest } from './adding-work.ts';

/** An inventory waits for an installation, and measures the data. */
const ANSWER_MAX: Duration = 600_000;

/** A step continues on its host after ssh has ended. The next command must not see its work half done. */
const ONE_AT_A_TIME = ['flock', '--close', '/run/koi-add-service.lock'];

function requestLine({ host, request }: HostRequest): string {
  // The other end of its pipe is on the same host.
  const lock = request.kind === 'pack-logins' ? [] : ONE_AT_A_TIME;
  return on(host, words(...lock, 'koi-setup', 'add-service-step', JSON.stringify(request)));
}

/** The command that --dry-run prints. */
export function addingLineOf(action: AddingAction): string {
  switch (action.kind) {
    case 'request':
      return requestLine(action);
    case 'pipe':
      return `${requestLine(action.from)} | ${requestLine(action.to)}`;
    case 'together':
      return `${action.requests.map(requestLine).join(' & ')} & wait`;
    case 'configure-standby':
      return pipeLine(...newStandbyEnds(action.standby));
    case 'recover': {
      const group = action.group === '' ? [] : ['--group', action.group];
      return on(action.host, words('koi-admin', 'recover', action.name, ...group, '--no-wait'));
    }
    default:
      return lineOf(action);
  }
}

/** The host's koi-setup has put its name before each line, and this one will do so again. */
function withoutProgram(said: Said): Said {
  return { ...said, errors: said.errors.replaceAll(/^koi-(setup|admin): (error|hint): /gm, '') };
}

async function act(action: AddingAction): Promise<Said> {
  if (action.kind !== 'together') return withoutProgram(await runLine(addingLineOf(action)));
  const all = await Promise.all(action.requests.map((one) => runLine(requestLine(one))));
  const failed = all.filter(({ succeeded }) => !succeeded);
  const errors = failed.map((said) => said.errors).join('\n');
  const succeeded = failed.length === 0;
  return withoutProgram({ succeeded, code: succeeded ? EXIT.DONE : EXIT.REFUSED, out: '', errors });
}

async function answerTo<Answer>(question: HostRequest): Promise<Answer> {
  const { name } = question.host;
  const said = withoutProgram(await runLine(`exec ${requestLine(question)}`, ANSWER_MAX));
  if (said.code === EXIT.USAGE)
    throw refused(`${name} has an earlier release of koi, without add-service`, 'upgrade it first');
  if (!said.succeeded) throw refused(`cannot ask ${name} what it has\n${said.errors}`);
  // A login may print other lines before it.
  return JSON.parse(said.out.trimEnd().split('\n').at(-1) ?? '');
}

export const SSH_ADDING: AddingExecutor = {
  ...SSH_SURVEYOR,
  clock: REAL_CLOCK,
  catalog: (host, agent) => answerTo({ host, request: { kind: 'catalog', agent } }),
  inventory: (host, request) => answerTo({ host, request }),
  async tryPrimary(first) {
    // As a new standby, the host does not have the service yet.
    const transfer = { ...first, host: first.primary, options: ['--new'] };
    const { obstacles } = await compareOn(SSH, transfer);
    return about(first.primary, obstacles);
  },
  checkStandby: (one) => checkNewStandby(SSH, one),
  act,
};
