// The shell commands of a major upgrade, and the executor that runs them on real hosts.
import { unreachable } from '@koi/lib/base/assert';
import { outlastTerminal } from '@koi/lib/terminal/terminal';
import { REAL_CLOCK } from '../hosts/setup-steps.ts';
import { ask, on, runLine, words } from '../hosts/shell-host.ts';
import { SSH_SURVEYOR } from '../hosts/ssh-survey.ts';
import type { HostRequest, Order, UpgradeExecutor } from './upgrade-executor.ts';

/** A step goes on when its command is killed. The next one waits for it. */
const ONE_AT_A_TIME = ['flock', '--close', '/run/koi-upgrade.lock'];

export function requestLine({ host, request }: HostRequest): string {
  // Statistics take long, and must not delay the way back. Several standbys may read the patch at once.
  const lock = request.step === 'tend' || request.step === 'pack' ? [] : ONE_AT_A_TIME;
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
  outlastTerminal,
};
