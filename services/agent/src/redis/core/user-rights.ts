// Whether one ACL user may do all that another one may, however Redis has ordered and worded their rules (T5).

/** A user's own rules, or those in one pair of parentheses. A command and its keys must fit one selector. */
export type Selector = readonly string[];

/** The commands of each category, as far as the server has told them. */
export type Categories = ReadonlyMap<string, ReadonlySet<string>>;

/**
 * Returns the selector's rules as one sorted string, for comparisons that ignore their order. Each Redis 7.0 lists the
 * same commands in an order of its own.
 */
export function selectorKey(selector: Selector): string {
  return selector.toSorted().join(' ');
}

const isAboutCommands = (rule: string) => rule.startsWith('+') || rule.startsWith('-');

/** Returns the selector's key and channel patterns, in the forms `R shop:*`, `W shop:*` and `& news`. */
function patternsOf(selector: Selector): readonly string[] {
  return selector.flatMap((rule) => {
    if (rule.startsWith('&')) return `& ${rule.slice(1)}`;
    const [, kinds = 'RW', pattern] = /^(?:%([RW]+))?~(.*)$/s.exec(rule) ?? [];
    return pattern === undefined ? [] : [...kinds].map((kind) => `${kind} ${pattern}`);
  });
}

/**
 * Whether the patterns `own` allow all that `pattern` allows. PSUBSCRIBE needs the very same pattern, unless all
 * channels are allowed.
 */
function covers(own: ReadonlySet<string>, pattern: string): boolean {
  if (own.has(pattern)) return true;
  if (pattern.startsWith('&')) return own.has('& *');
  return pattern.split('').some((_, last) => own.has(`${pattern.slice(0, last + 1)}*`));
}

/** Compares the rights of ACL users. */
export class RightsJudge {
  readonly #categories: Categories;
  /** Caches the comparisons of commands. Thousands of tenants have keys of their own, but the same commands. */
  readonly #verdicts = new Map<string, boolean>();

  constructor(categories: Categories) {
    this.#categories = categories;
  }

  /** Whether `wanted` allows something that `own` does not. False if that depends on an unknown category. */
  lacksRights(own: readonly Selector[], wanted: readonly Selector[]): boolean {
    const same = new Set(own.map(selectorKey));
    const offers = own.map((one) => ({
      patterns: new Set(patternsOf(one)),
      rules: one.filter(isAboutCommands),
    }));
    return wanted.some((selector) => {
      if (same.has(selectorKey(selector))) return false;
      const needed = patternsOf(selector);
      const fitting = offers.filter(({ patterns }) => needed.every((one) => covers(patterns, one)));
      const rules = selector.filter(isAboutCommands);
      if (fitting.length === 0) return rules.some((rule) => rule.startsWith('+'));
      return this.#lacksCommand(
        fitting.map((one) => one.rules),
        rules,
      );
    });
  }

  #lacksCommand(own: readonly Selector[], wanted: Selector): boolean {
    const key = [wanted, ...own].join(' ');
    const verdict =
      this.#verdicts.get(key) ??
      this.#commandsIn([wanted, ...own].flat()).some(
        (command) =>
          this.#allows(wanted, command) === true &&
          own.every((rules) => this.#allows(rules, command) === false),
      );
    this.#verdicts.set(key, verdict);
    return verdict;
  }

  /**
   * Returns the commands that the rules name, with known categories expanded. `@all` stays, and stands for the commands
   * that no rule names.
   */
  #commandsIn(rules: readonly string[]): readonly string[] {
    const names = new Set(rules.map((rule) => rule.slice(1)));
    return [...names].flatMap((name) => [...(this.#categories.get(name) ?? [name])]);
  }

  /**
   * Whether the rules allow a command: the last rule for it, or for its parent, decides. Undefined if that depends on
   * an unknown category.
   */
  #allows(rules: Selector, command: string): boolean | undefined {
    const [parent = ''] = command.split('|');
    for (const rule of rules.toReversed()) {
      const name = rule.slice(1);
      const members = this.#categories.get(name);
      const isNamed = name === '@all' || name === command || name === parent;
      if (isNamed || members?.has(command) || members?.has(parent)) return rule.startsWith('+');
      if (name.startsWith('@') && members === undefined) return undefined;
    }
    return false;
  }
}
