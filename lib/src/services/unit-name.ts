// Completes the names of systemd units. agents/systemd-unit/functions has the same rule.

const TYPE = /\.(service|socket|timer|path|target|mount|automount|swap|slice|scope|device)$/;

/** Appends `.service` to a name without a type, such as `php8.4-fpm`, as systemctl does. An empty name stays empty. */
export function fullUnitName(name: string): string {
  return name === '' || TYPE.test(name) ? name : `${name}.service`;
}

/** Appends `.timer` to a name without a type, as the agent systemd-timer does. An empty name stays empty. */
export function fullTimerName(name: string): string {
  return name === '' || TYPE.test(name) ? name : `${name}.timer`;
}
