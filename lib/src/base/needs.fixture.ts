// Skips tests on a machine that lacks what they need. The title of a skipped test names the need, so that
// `npm test` can list it at its end.
import { spawnSync } from 'node:child_process';
import type { Implementation } from 'ava';

/** What this machine lacks, in words that can follow "needs". Undefined if it lacks nothing. */
export type Missing = string | undefined;

type Declare = (title: string, implementation: Implementation<[]>) => void;

/** Wraps `test` or `test.serial`. ava runs no hooks in a file whose tests are all skipped. */
export function skipIfMissing(
  test: Declare & { readonly skip: Declare },
  ...needs: readonly Missing[]
): Declare {
  const missing = needs.find((need) => need !== undefined);
  if (missing === undefined) return test;
  return (title, implementation) => test.skip(`${title} [needs ${missing}]`, implementation);
}

/** Splits the title of a skipped test into its own title and its need. */
export function splitSkippedTitle(text: string): { title: string; missing: Missing } {
  const [, title = text, missing] = /^(.*) \[needs (.*)\]$/s.exec(text) ?? [];
  return { title, missing };
}

export function missingRoot(): Missing {
  return process.geteuid?.() === 0 ? undefined : 'root';
}

/** `program`: a name on PATH, or a path. */
export function missingProgram(program: string, debianPackage = program): Missing {
  const isInstalled = spawnSync('sh', ['-c', 'command -v "$0"', program]).status === 0;
  return isInstalled ? undefined : `${program} (apt install ${debianPackage})`;
}

/** Root is not always enough: a container may forbid namespaces. */
export function missingNamespaces(kind: 'mount' | 'net' | 'pid'): Missing {
  const isPermitted = spawnSync('unshare', [`--${kind}`, '--fork', 'true']).status === 0;
  return isPermitted ? undefined : (missingRoot() ?? `permission to create ${kind} namespaces`);
}
