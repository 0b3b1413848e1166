// The settings of the agents `mariadb` and `mysql`, from the environment of a call.
import { wordsIn } from '../../io/call-environment.ts';
import type { Environment } from '../../io/stub-link.ts';

export interface SqlSettings {
  readonly port: number;
  /** Empty for the installed package's. */
  readonly configuration: string;
  readonly programs: string;
  /** The names of intended differences from the primary. */
  readonly differs: readonly string[];
  readonly passwordFile: string;
  /** The stub has read it, since only root may be able to. */
  readonly password: string;
}

export function sqlSettingsIn(environment: Environment): SqlSettings {
  return {
    port: Number(environment['KOI_SET_PORT'] ?? 3306),
    configuration: environment['KOI_SET_CONFIGURATION'] ?? '',
    programs: environment['KOI_SET_PROGRAMS'] ?? '',
    differs: wordsIn(environment['KOI_SET_DIFFERS'] ?? ''),
    passwordFile: environment['KOI_SET_PASSWORD_FILE'] ?? '',
    password: (environment['AGENT_PASSWORD'] ?? '').replace(/\r$/, ''),
  };
}
