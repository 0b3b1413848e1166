// Reads koi's claims: whether it is READY, why not, and which commands would help.
import type { Cluster } from '@koi/gen/koi/cluster/v1/cluster_pb';
import { CheckResult, Prevents } from '@koi/gen/koi/cluster/v1/service_pb';
import { durationFromWire } from '@koi/lib/rpc/wire-value';
import type { Claim } from '../plan/takeover-judge.ts';

export function claimOf(view: Cluster): Claim {
  const isReady = view.blocked.length === 0;
  const time = view.takeover && durationFromWire(view.takeover, 'takeover');
  const warnsOfOutage = view.runners
    .filter(({ name }) => name === view.master)
    .flatMap(({ services }) => services.flatMap(({ checks }) => checks))
    .some(
      ({ result, prevents, untried }) =>
        result === CheckResult.FAILED && prevents === Prevents.SERVING && !untried,
    );
  return { isReady, time, reasons: isReady ? [] : complaintsOf(view), warnsOfOutage };
}

/** All that `koi-admin get-cluster` shows to be wrong, without the warnings, which leave koi READY. */
export function complaintsOf({ blocked, waiting, runners }: Cluster): readonly string[] {
  const ofServices = runners.flatMap(({ name, services }) =>
    services
      .flatMap(({ failure, checks }) => [
        failure,
        ...checks.filter(({ result }) => result === CheckResult.FAILED).map(({ text }) => text),
      ])
      .filter((text) => text !== '' && !blocked.some((reason) => reason.includes(text)))
      .map((text) => `${name}: ${text}`),
  );
  return [...blocked, waiting, ...ofServices].filter((text) => text !== '');
}

const COMMAND =
  /koi-admin (?:stop|start|promote|recover|restart)\b(?: [abc]\b)?(?: --accept-loss)?/g;

/** The commands of koi-admin that change something, in the order in which koi names them. */
export function commandsIn(view: Cluster): readonly string[] {
  const texts = [...complaintsOf(view), ...view.warnings];
  return [...new Set(texts.flatMap((text) => text.match(COMMAND) ?? []))];
}
