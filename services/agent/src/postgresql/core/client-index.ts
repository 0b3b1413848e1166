// Finds the few lines of pg_hba.conf that may concern some clients, among thousands (T5).

export interface Indexed {
  /** One for each field. Clients with different keys are different ones. Undefined: they may be anybody. */
  readonly keys: readonly (string | undefined)[];
}

/** A set of items, indexed by each of their keys. */
export class ClientIndex<Item extends Indexed> {
  readonly #all = new Set<Item>();
  readonly #fields: Map<string | undefined, Set<Item>>[] = [];

  add(item: Item): void {
    for (const group of this.#groupsOf(item)) group.add(item);
  }

  delete(item: Item): void {
    for (const group of this.#groupsOf(item)) group.delete(item);
  }

  /** Groups that together have all items which may overlap with this one. Each keeps the order of `add`. */
  near({ keys }: Item): readonly ReadonlySet<Item>[] {
    let best = { size: this.#all.size, groups: [this.#all] };
    for (const [field, key] of keys.entries()) {
      if (key === undefined) continue;
      const [named, open] = [this.#group(field, key), this.#group(field, undefined)];
      const size = named.size + open.size;
      if (size < best.size) best = { size, groups: [named, open] };
    }
    return best.groups;
  }

  #groupsOf({ keys }: Item): readonly Set<Item>[] {
    return [this.#all, ...keys.map((key, field) => this.#group(field, key))];
  }

  #group(field: number, key: string | undefined): Set<Item> {
    this.#fields[field] ??= new Map();
    return this.#fields[field].getOrInsertComputed(key, () => new Set<Item>());
  }
}
