// The settings of the agents `mariadb` and `mysql`.
import { MYSQL_SETTINGS, type MysqlSettings } from '../../io/agent-settings.ts';
import { settingsOf } from '../../io/call-settings.ts';

export interface Settings extends MysqlSettings {
  /** koi-runner has read it, since only root may be able to. */
  readonly password: string;
}

export function settingsIn({
  values,
  password,
}: {
  readonly values: unknown;
  readonly password: string;
}): Settings {
  return { ...settingsOf(MYSQL_SETTINGS, values), password: password.replace(/\r$/, '') };
}
