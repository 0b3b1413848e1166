// Reads the files of the project for the style rules.
import { readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { fileURLToPath } from 'node:url';

/** The top directory of the repository. */
export const projectRoot = fileURLToPath(new URL('../../..', import.meta.url));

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

/** What tools make or install, and what releases of koi have written. A source archive has no git that could tell. */
const GENERATED =
  /(^|\/)(\.git|node_modules|dist)$|\.(log|png)$|^gen\/src$|^package-lock\.json$|^test\/stored\/[0-9a-f]+$/;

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
