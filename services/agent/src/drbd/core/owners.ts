// V11: a file system records owners only by their numeric IDs, and each host assigns the IDs of its system users
// independently.

/** A user or a group that owns files on the volume, with its ID on the master. */
export interface Owner {
  readonly table: 'passwd' | 'group';
  readonly name: string;
  readonly number: number;
}

/**
 * Stands for the owners whose names do not fit into the stored value: `digest` sums up all accounts of a table with IDs
 * in this range.
 */
export interface OwnerRange {
  readonly table: Owner['table'];
  readonly from: number;
  readonly to: number;
  readonly digest: string;
}

/** The room for owners' names. The cluster stores at most 1,024 bytes for a service. */
const NAMES_LENGTH_MAX = 750;

/** The IDs in this range belong to systemd's dynamic users and to the user nobody. */
const DYNAMIC = { from: 61_184, to: 65_535 };

export function ownerText({ table, name, number }: Owner): string {
  return `${table}:${name}:${number}`;
}

/**
 * Parses words such as `passwd:git:104`, and returns each owner once. It skips owners that have their ID in place of a
 * name.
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
    .toSorted((one, other) => ownerText(one).localeCompare(ownerText(other), 'en'));
}

export function rangeText({ table, from, to, digest }: OwnerRange): string {
  return `${table}/${from}-${to}/${digest}`;
}

/** Parses words such as `passwd/1000-1450/9f86d081884c7d65`. */
export function rangesIn(text: string): readonly OwnerRange[] {
  return [...text.matchAll(/ (passwd|group)\/(\d+)-(\d+)\/(\w+)/g)].map(
    ([, table, from, to, digest = '']) => ({
      table: table === 'group' ? table : 'passwd',
      from: Number(from),
      to: Number(to),
      digest,
    }),
  );
}

/**
 * Splits owners into those that are stored by name, and the ranges of IDs that the others have. The lowest IDs are
 * named, since each host numbers its system users on its own.
 */
function fitIntoValue(owners: readonly Owner[]) {
  const ascending = owners.toSorted((one, other) => one.number - other.number);
  let length = 0;
  const named = ascending.filter((owner) => {
    length += ownerText(owner).length + 1;
    return length <= NAMES_LENGTH_MAX;
  });
  const others = Map.groupBy(ascending.slice(named.length), ({ table }) => table);
  return {
    owners: ownersIn(named.map(ownerText).join(' ')),
    unnamed: [...others].map(([table, all]) => ({
      table,
      from: all.at(0)?.number ?? 0,
      to: all.at(-1)?.number ?? 0,
    })),
  };
}

/** Turns words such as `passwd:git:104` into `passwd:104`, even if the owner has no name. */
function numbersIn(text: string): readonly string[] {
  return text.split(/\s+/).map((word) => word.replace(/:.*:/, ':'));
}

/**
 * Returns the owners that the master should store, the ranges of those that remain `unnamed`, and the `strangers`,
 * whose IDs are different on this host. `listing` has the files' owners under this host's names, and `renumbered` the
 * stored owners that have a different ID here. This host would attribute their files to somebody else, so their entries
 * stay unchanged until no file has the stored ID.
 */
export function ownersOnMaster(listing: string, renumbered: readonly Owner[]) {
  const numbers = numbersIn(listing);
  const strangers = renumbered.filter(({ table, number }) =>
    numbers.includes(`${table}:${number}`),
  );
  const isTaken = ({ table, name, number }: Owner) =>
    strangers.some((one) => one.table === table && (one.name === name || one.number === number));
  const all = [...strangers, ...ownersIn(listing).filter((owner) => !isTaken(owner))];
  return { ...fitIntoValue(all), strangers };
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
    `and run ${commands.join(' and ')}. If an ID is already in use, see "Users and groups" in guides/drbd.md`
  );
}

/** Returns a message about the first range in which this host's accounts differ from the master's, if there is one. */
export function rangeFault([range]: readonly OwnerRange[]): string | undefined {
  if (range === undefined) return undefined;
  const { table, from, to } = range;
  return (
    `the ${table === 'group' ? 'groups' : 'users'} with IDs from ${from} to ${to} differ from the master's, ` +
    `and some of them own files on the volume. Compare the output of \`getent ${table}\` on both hosts, ` +
    'and see "Users and groups" in guides/drbd.md'
  );
}
