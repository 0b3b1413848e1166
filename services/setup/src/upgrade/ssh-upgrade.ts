// The shell commands of a major upgrade, and the executor that runs them on real hosts.
import { unreachable } from '@koi/lib/base/assert';
import type { Duration } from '@koi/lib/base/time';
import { ONE_AT_A_TIME } from '@koi/lib/services/major-upgrade';
import { outlastTerminal } from '@koi/lib/terminal/terminal';
import { runLine } from '../hosts/local-shell.ts';
import { REAL_CLOCK } from '../hosts/setup-steps.ts';
import { ask, on, words } from '../hosts/shell-host.ts';
import { SSH_SURVEYOR } from '../hosts/ssh-survey.ts';
import type { HostRequest, Order, UpgradeExecutor } from './upgrade-executor.ts';

const PULSE_EVERY: Duration = 3_000;

/** Statistics take long, and must not delay the way back. Several standbys may read the patch at once. */
const UNLOCKED = ['tend', 'pack', 'watch'];

export function requestLine({ host, request }: HostRequest): string {
  const lock = UNLOCKED.includes(request.step) ? [] : ONE_AT_A_TIME;
  return on(host, words(...lock, 'koi-setup', 'upgrade-step', JSON.stringify(request)));
}

export function orderWords(order: Order): readonly string[] {
  switch (order.kind) {
    case 'end-maintenance':
      return ['maintenance', 'off'];
    case 'reconfigure':
      return ['reconfigure', order.name ?? '--all'];
    case 'elect':
    case 'recover':
      return [order.kind, ...order.option];
    case 'start':
    case 'stop':
      return [order.kind, order.name, ...order.option];
    case 'demote':
      return ['demote', ...(order.waits ? ['--wait'] : []), ...order.option];
    case 'promote': {
      const loss = order.acceptsLoss ? ['--accept-loss', '--yes'] : [];
      return ['promote', order.name, '--force', ...loss, ...order.option];
    }
    default:
      return unreachable(order);
  }
}

export const SSH_UPGRADE: UpgradeExecutor = {
  ...SSH_SURVEYOR,
  clock: REAL_CLOCK,
  describe: (host) => ask(host, 'koi-setup describe-postgresql'),
  local: (host) => ask(host, 'koi-admin local -o json'),
  request: (request) => runLine(requestLine(request)),
  pipe: (from, to) => runLine(`${requestLine(from)} | ${requestLine(to)}`),
  order: (host, order) => runLine(on(host, words('koi-admin', ...orderWords(order)))),
  pulse(host, file) {
    // A login that fails is no error here: the watcher notices that the pulse is missing.
    const touch = () => void ask(host, words('touch', '-c', file)).catch(() => {});
    const timer = setInterval(touch, PULSE_EVERY);
    return () => clearInterval(timer);
  },
  outlastTerminal,
};
