// The settings of the agents `mariadb` and `mysql`.
import { MYSQL_SETTINGS, type MysqlSettings } from '../../io/agent-settings.ts';
import { settingsOf } from '../../io/call-settings.ts';

export interface Settings extends MysqlSettings {
  /** The password of koi's accounts. koi-runner has read its file, since only root may be able to. */
  readonly password: string;
}

/**
 * Validates the service's settings, and adds the password without a trailing carriage return. Throws if they are
 * invalid.
 */
export function settingsIn({
  values,
  password,
}: {
  readonly values: unknown;
  readonly password: string;
}): Settings {
  return { ...settingsOf(MYSQL_SETTINGS, values), password: password.replace(/\r$/, '') };
}
