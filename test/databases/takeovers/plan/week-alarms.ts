// Lists the reasons for BLOCKED that each piece of work makes true, and the hosts that they may name.
import type { DatabaseName } from './condition-list.ts';
import type { PieceName } from './week-draw.ts';

/** A piece with the hosts that had these roles at its start. */
export interface Work {
  readonly database: DatabaseName;
  readonly name: PieceName;
  readonly primary: string;
  readonly standby: string;
}

const ANY = '\\w+';

const SLOW_REPLAY = '.*(is executing a long statement| s to replay ).*';

/** While the daemons of these hosts are away, a failover lacks their votes and reports. */
function absenceOf(host: string): readonly string[] {
  const vote = `(${ANY} is on the master's host|${host} is not responding|${host}: ${ANY} cannot reach it at [^,]+)`;
  return [
    'nobody leads',
    `only \\d of \\d electors would be left, but \\d are needed: ${vote}(, and ${vote})*`,
    `${host} cannot take over: (no response for .*|it has lost its connection to the leader|disconnected, not standby)`,
    `${ANY} would have to wait for ${host}( and ${host})?`,
    // An elector that has just started knows no runner.
    `(the master ${ANY}|${ANY} cannot take over: it) has not reported yet`,
  ];
}

/** The servers of these hosts start, or turn to their primary, and catch up. */
function returnOf(host: string): readonly string[] {
  const states = `stopped, not standby|its services are not ready yet|${ANY} is not promotable|${ANY} may lack .*`;
  return [`${host} cannot take over: (${states})`, `${ANY} on ${host} is waiting for the check .*`];
}

const NO_STANDBY = `${ANY}: no standby has all .*`;
const NO_MASTER = 'nobody is master(: .*)?';

function alarmsOf({ database, name, primary, standby }: Work): readonly string[] {
  const standbys = `(?!${primary}\\b)${ANY}`;
  switch (name) {
    case 'reboot':
    case 'import-during-reboot':
      return [...absenceOf(standby), ...returnOf(standby)];
    case 'switchover':
    case 'switchover-after-import':
      return [NO_MASTER, NO_STANDBY, ...returnOf(ANY)];
    case 'batch':
      // MySQL logs rows, so its standbys search a table without a key for seconds. A takeover would wait for that.
      return database === 'mysql' ? [SLOW_REPLAY] : [];
    case 'upgrade':
    case 'upgrade-without-names':
      return absenceOf(ANY);
    case 'switch-away': {
      const late = `${ANY} cannot take over: (it has received no reply for .*|its reports arrive .* late)`;
      const asked = `${ANY} has not yet reported how much data it has`;
      return [NO_MASTER, NO_STANDBY, late, asked, ...absenceOf(ANY), ...returnOf(ANY)];
    }
    case 'standbys-stop':
      return [NO_STANDBY, ...absenceOf(standbys), ...returnOf(standbys)];
    default:
      return [];
  }
}

export function explainsAlarm(work: Work, text: string): boolean {
  return alarmsOf(work).some((pattern) => new RegExp(`^${pattern}$`).test(text));
}
