// Reads the marked code blocks of the manual, so that tests type exactly what readers type.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { ROOT } from '../../../packaging/bundles.ts';

/** The `host` of a line that is typed on the workstation. */
export const WORKSTATION = '$';

/** A command, and the host on which it is typed. */
export interface TypedLine {
  readonly host: string;
  readonly line: string;
}

export interface CodeBlock {
  /** The name in the comment above it. */
  readonly mark: string | undefined;
  readonly text: string;
}

/** The hosts that `all#` stands for if none is a witness. */
const THREE_HOSTS = ['a', 'b', 'c'];

/** `$ `, `all# `, `a# ` or `c,b# ` starts a command. It goes on in the indented lines below. */
const COMMAND = /^(?:\$|(all|[a-z](?:,[a-z])*)#) (.+(?:\n .+)*)/gm;

/** Answers the question of a command that would ask on a terminal. */
export function withoutQuestion(line: string): string {
  return /^koi-setup (add-host|copy-config|copy-services|hand-back)\b/.test(line)
    ? `${line} --yes`
    : line;
}

export function codeBlocksIn(page: string): readonly CodeBlock[] {
  const blocks = page.matchAll(/^(?: *<!-- typed: (\S+) -->\n)?( *)```\w*\n([\s\S]*?)^\2```$/gm);
  return [...blocks].map(([, mark, indent = '', text = '']) => ({
    mark,
    text: text.replaceAll(new RegExp(`^${indent}`, 'gm'), ''),
  }));
}

/** Each command of a block once for each of its hosts, in the order in which a reader types them. */
export function typedLinesIn(
  block: string,
  all: readonly string[] = THREE_HOSTS,
): readonly TypedLine[] {
  return [...block.matchAll(COMMAND)].flatMap(([, hosts = WORKSTATION, line = '']) =>
    (hosts === 'all' ? all : hosts.split(',')).map((host) => ({ host, line })),
  );
}

export class MarkedPage {
  readonly text: string;
  readonly #path: string;
  readonly #all: readonly string[];

  /** `path` starts below docs/. `all`: the hosts that run services. */
  constructor(path: string, all: readonly string[] = THREE_HOSTS) {
    this.#all = all;
    this.#path = `docs/${path}`;
    this.text = readFileSync(join(ROOT, this.#path), 'utf8');
  }

  block(name: string): string {
    const found = codeBlocksIn(this.text).find(({ mark }) => mark === name);
    if (found === undefined) throw new Error(`${this.#path} has no block marked ${name}`);
    return found.text;
  }

  lines(name: string): readonly TypedLine[] {
    const lines = typedLinesIn(this.block(name), this.#all);
    if (lines.length === 0) throw new Error(`${this.#path}: ${name} has no commands`);
    return lines;
  }

  /** The command of a block that has only one. */
  line(name: string): string {
    const [line = '', ...more] = new Set(this.lines(name).map((typed) => typed.line));
    if (more.length > 0) throw new Error(`${this.#path}: ${name} has several commands`);
    return line;
  }
}
