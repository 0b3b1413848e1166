// Tells the user which jobs still ask `koi-admin is-master` when koi has no service left.
import { escapeControlCharacters } from '@koi/lib/base/escape-control-characters';

/** Returns the warning about these files, which are listed by host. It is empty if there are none. */
export function describeGuardedJobs(
  files: ReadonlyMap<string, readonly string[]>,
): readonly string[] {
  const lines = [...files].flatMap(([host, paths]) =>
    paths.map((path) => `  on ${host}: ${escapeControlCharacters(path)}`),
  );
  if (lines.length === 0) return [];
  return [
    'these files still call `koi-admin is-master`:',
    ...lines,
    "until you uninstall koi, their jobs run on koi's master, which may not be the host that runs your services",
    'after you uninstall koi, they do not run on any host, and may be skipped without an error',
    'remove the condition on the host that keeps the application, and disable the jobs on the others',
  ];
}
