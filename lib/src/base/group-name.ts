// The names of service groups: a directory `NAME.group` in the services directory has services with their own master.

/** The most groups that a cluster can have. Services outside of groups do not count. */
export const GROUPS_MAX = 8;

const ENDING = '.group';

export const GROUP_NAME = /^[A-Za-z0-9][A-Za-z0-9_-]{0,63}$/;

/** Returns the group's name for a directory called `NAME.group`, or undefined for any other directory name. */
export function groupOfFolder(entry: string): string | undefined {
  const name = entry.slice(0, -ENDING.length);
  return entry.endsWith(ENDING) && GROUP_NAME.test(name) ? name : undefined;
}

/** Returns ` --group NAME`, to append to a koi-admin command. Empty for the services outside of groups. */
export function groupOption(group: string): string {
  return group === '' ? '' : ` --group ${group}`;
}

/** Returns the name of a group's directory: `NAME.group`. */
export function folderOfGroup(group: string): string {
  return `${group}${ENDING}`;
}
