// Reads the source files of the project for the style rules: path, text, and the code without comments and
// strings, so that a rule for code does not match prose.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The top directory of the repository. */
export const projectRoot = fileURLToPath(new URL('../..', import.meta.url));

/** One file of the project. */
export interface SourceFile {
  /** From the top of the project, with slashes. */
  readonly path: string;
  readonly text: string;
}

/** A broken rule: its place, and what to do instead. */
export interface Finding {
  readonly path: string;
  /** Starts at 1. 0 means the whole file. */
  readonly line: number;
  readonly message: string;
}

/** Formats a finding as path:line: message. */
export function describeFinding(finding: Finding): string {
  const place = finding.line === 0 ? finding.path : `${finding.path}:${finding.line}`;
  return `${place}: ${finding.message}`;
}

/** What tools make or install. A source archive has no git that could tell. */
const GENERATED = /(^|\/)(\.git|node_modules|dist)$|\.log$|^gen\/src$|^package-lock\.json$/;

/** Reads all files of the project that people have written. */
export function readProject(directory = ''): readonly SourceFile[] {
  return readdirSync(join(projectRoot, directory), { withFileTypes: true }).flatMap((entry) => {
    const path = join(directory, entry.name);
    if (GENERATED.test(path)) return [];
    if (entry.isDirectory()) return readProject(path);
    return entry.isFile() ? [{ path, text: readFileSync(join(projectRoot, path), 'utf8') }] : [];
  });
}

/** Whether a file is TypeScript. */
export function isTypeScript(file: SourceFile): boolean {
  return file.path.endsWith('.ts');
}

/** The file's name without its directories. */
export function fileName(file: SourceFile): string {
  return basename(file.path);
}

// After one of these, a slash starts a regular expression. Otherwise it divides.
const beforeExpression = /(^|[(,=:[!&|?{};+\-*%<>~^]|\breturn|\btypeof|\bcase)\s*$/;

/** Replaces comments and the contents of literals with spaces, without changing the line numbers. */
export function blankedCode(text: string): string {
  let code = '';
  let at = 0;
  // The depths at which the open substitutions of template literals end.
  const substitutions: number[] = [];
  let depth = 0;
  const blank = (end: number): void => {
    code += text.slice(at, end).replace(/[^\n]/g, ' ');
    at = end;
  };
  const template = (): void => {
    const end = templateEnd(text, at);
    blank(end);
    if (text.startsWith('${', end - 2)) substitutions.push(depth);
  };
  while (at < text.length) {
    const character = text.charAt(at);
    if (text.startsWith('//', at)) blank(endOf(text, '\n', at));
    else if (text.startsWith('/*', at)) blank(endOf(text, '*/', at + 2) + 2);
    else if (character === "'" || character === '"') blank(quotedEnd(text, at + 1, character));
    else if (character === '`') {
      blank(at + 1);
      template();
    } else if (character === '/' && beforeExpression.test(code.slice(-40))) {
      blank(expressionEnd(text, at + 1));
    } else if (character === '}' && substitutions.at(-1) === depth) {
      substitutions.pop();
      template();
    } else {
      if (character === '{') depth += 1;
      if (character === '}') depth -= 1;
      code += character;
      at += 1;
    }
  }
  return code;
}

function endOf(text: string, what: string, from: number): number {
  const found = text.indexOf(what, from);
  return found === -1 ? text.length : found;
}

function quotedEnd(text: string, from: number, quote: string): number {
  for (let at = from; at < text.length; at += 1) {
    if (text.charAt(at) === '\\') at += 1;
    else if (text.charAt(at) === quote || text.charAt(at) === '\n') return at + 1;
  }
  return text.length;
}

/** The end of a template's text: after its backquote, or after the `${` of a substitution. */
function templateEnd(text: string, from: number): number {
  for (let at = from; at < text.length; at += 1) {
    if (text.charAt(at) === '\\') at += 1;
    else if (text.charAt(at) === '`') return at + 1;
    else if (text.startsWith('${', at)) return at + 2;
  }
  return text.length;
}

function expressionEnd(text: string, from: number): number {
  let inClass = false;
  for (let at = from; at < text.length; at += 1) {
    const character = text.charAt(at);
    if (character === '\\') at += 1;
    else if (character === '\n') return at;
    else if (character === '[') inClass = true;
    else if (character === ']') inClass = false;
    else if (character === '/' && !inClass) return at + 1;
  }
  return text.length;
}
