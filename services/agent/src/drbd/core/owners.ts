// V11: a file system records owners only by their numeric IDs, and each host assigns the IDs of its system users
// independently.

/** A user or a group that owns files on the volume, with its ID on the master. */
export interface Owner {
  readonly table: 'passwd' | 'group';
  readonly name: string;
  readonly number: number;
}

/** The cluster stores at most 1,024 bytes for a service. */
const OWNERS_MAX = 16;

/** The IDs in this range belong to systemd's dynamic users and to the user nobody. */
const DYNAMIC = { from: 61_184, to: 65_535 };

export function ownerText({ table, name, number }: Owner): string {
  return `${table}:${name}:${number}`;
}

/**
 * Parses words such as `passwd:git:104`, and returns each owner once. It skips owners without a name, for which `find`
 * prints the ID instead.
 */
export function ownersIn(text: string): readonly Owner[] {
  return [...new Set(text.split(/\s+/))]
    .flatMap((word): Owner[] => {
      const [, table, name, digits] =
        /^(passwd|group):([a-z_][\w.-]{0,31}):(\d+)$/i.exec(word) ?? [];
      const number = Number(digits);
      if (name === undefined || (table !== 'passwd' && table !== 'group')) return [];
      const isUsual = number > 0 && (number < DYNAMIC.from || number > DYNAMIC.to);
      return isUsual ? [{ table, name, number }] : [];
    })
    .slice(0, OWNERS_MAX)
    .toSorted((one, other) => ownerText(one).localeCompare(ownerText(other), 'en'));
}

/** Turns words such as `passwd:git:104` into `passwd:104`, even if the owner has no name. */
function numbersIn(text: string): readonly string[] {
  return text.split(/\s+/).map((word) => word.replace(/:.*:/, ':'));
}

/**
 * Returns the owners that the master should store, and the `strangers` among them, whose IDs are different on this
 * host. `listing` has the files' owners under this host's names, and `renumbered` the stored owners that have a
 * different ID here. This host would attribute their files to somebody else, so their entries stay unchanged until no
 * file has the stored ID.
 */
export function ownersOnMaster(listing: string, renumbered: readonly Owner[]) {
  const numbers = numbersIn(listing);
  const strangers = renumbered.filter(({ table, number }) =>
    numbers.includes(`${table}:${number}`),
  );
  const isTaken = ({ table, name, number }: Owner) =>
    strangers.some((one) => one.table === table && (one.name === name || one.number === number));
  const all = [...strangers, ...ownersIn(listing).filter((owner) => !isTaken(owner))];
  return { owners: ownersIn(all.map(ownerText).join(' ')), strangers };
}

/**
 * Returns a message about the owners whose IDs are different or missing on this host, or undefined if there are none.
 */
export function ownerFault(strangers: readonly Owner[], isMaster: boolean): string | undefined {
  if (strangers.length === 0) return undefined;
  const facts = strangers.map(
    ({ table, name, number }) =>
      `the ${table === 'group' ? table : 'user'} ${name} has the ID ${number}`,
  );
  const commands = strangers.map(
    ({ table, name, number }) =>
      `\`${table === 'group' ? 'groupmod -g' : 'usermod -u'} ${number} ${name}\``,
  );
  const effect = isMaster
    ? 'different, so the application cannot use its files. Stop the application'
    : 'different or missing, so the application could not use its files here. Install the application if it is missing';
  return (
    `on the volume, ${facts.join(' and ')}. On this host, the IDs are ${effect}, ` +
    `and run ${commands.join(' and ')}. If an ID is already in use, see "Users and groups" in reference/drbd.md`
  );
}
