// Completes and checks the names of systemd units. The scripts of systemd-unit and systemd-timer have the same rules.

const TYPE = /\.(service|socket|timer|path|target|mount|automount|swap|slice|scope|device)$/;

/** Appends `.service` to a name without a type, such as `php8.4-fpm`, as systemctl does. An empty name stays empty. */
export function fullUnitName(name: string): string {
  return name === '' || TYPE.test(name) ? name : `${name}.service`;
}

/** Appends `.timer` to a name without a type, as the agent systemd-timer does. An empty name stays empty. */
export function fullTimerName(name: string): string {
  return name === '' || TYPE.test(name) ? name : `${name}.timer`;
}

/** Whether a full name is that of a single unit of one of these types, and no pattern, option or template. */
export function isUnitOfType(name: string, ...types: readonly string[]): boolean {
  const [, type = ''] = /^(?!-)[\w:.@\\-]+(?<!@)\.(\w+)$/.exec(name) ?? [];
  return types.includes(type);
}
