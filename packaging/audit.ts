// `npm run audit`: asks the registry for known vulnerabilities in package-lock.json, build tools included. The exit
// code is 0 if there are none, 1 if there are some, and 3 if the registry did not answer. Further arguments go to
// npm, for example --registry.
import { spawnSync } from 'node:child_process';
import { ROOT } from './bundles.ts';

/** Options that keep npm from waiting long for a registry that does not answer. */
const TIMEOUT_OPTIONS = ['--fetch-retries=0', '--fetch-timeout=30000'];

/** The needed part of what `npm audit --json` prints. */
interface Report {
  readonly vulnerabilities?: Readonly<Record<string, Vulnerability>> | null;
  readonly metadata?: { readonly dependencies: { readonly total: number } };
  /** Why there is no answer. */
  readonly message?: string;
  readonly error?: { readonly summary: string };
}

interface Vulnerability {
  readonly name: string;
  readonly severity: string;
  /** If the cause is a vulnerable dependency, its name. */
  readonly via: readonly (string | Readonly<Record<'title' | 'url' | 'range', string>>)[];
}

/**
 * Turns the output of `npm audit --json` into an exit code and a report for people: 0 without known vulnerabilities, 1
 * with some, and 3 if the registry did not answer, so that nothing was checked.
 */
export function auditVerdict(output: string): { readonly exit: number; readonly text: string } {
  const { vulnerabilities, metadata, message, error } = parsed(output);
  if (!vulnerabilities) {
    const why = message || error?.summary || output.trim().split('\n')[0] || 'npm printed nothing';
    return { exit: 3, text: `NOT DONE, the registry does not answer: ${why}` };
  }
  const lines = Object.values(vulnerabilities).map(({ name, severity, via }) => {
    const causes = via.map((cause) =>
      typeof cause === 'string' ? `by ${cause}` : `${cause.title}, in ${cause.range}, ${cause.url}`,
    );
    return `${name} (${severity}): ${causes.join('; ')}`;
  });
  if (lines.length > 0) return { exit: 1, text: ['known vulnerabilities', ...lines].join('\n  ') };
  return { exit: 0, text: `no known vulnerabilities in ${metadata?.dependencies.total} packages` };
}

/** Parses npm's output. Returns an empty report if it is not JSON. */
function parsed(output: string): Report {
  try {
    return JSON.parse(output);
  } catch {
    return {};
  }
}

if (import.meta.main) {
  const args = ['audit', '--json', ...TIMEOUT_OPTIONS, ...process.argv.slice(2)];
  const options = { cwd: ROOT, encoding: 'utf8', maxBuffer: 64 * 1024 * 1024 } as const;
  const { stdout, error } = spawnSync('npm', args, options);
  const { exit, text } = auditVerdict(error === undefined ? stdout : error.message);
  console.log(`npm audit: ${text}`);
  process.exitCode = exit;
}
