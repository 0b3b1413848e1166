// Defines the parts of the test suite and how each is run. `npm test` and .ci/run select parts by name.

/** Parts that can share the machine, and therefore run in one call of ava. */
export interface Lane {
  /** The command that runs ava. */
  readonly command: readonly [string, ...string[]];
  /** The files and folders of each part, by its name. */
  readonly parts: Readonly<Record<string, readonly string[]>>;
}

/** These run one after the other: tests that need much CPU time would delay those that depend on time. */
export const LANES: readonly Lane[] = [
  {
    // Two processes that compute and one that waits, on two processors.
    command: ['ava', '--concurrency=3'],
    parts: {
      unit: [
        ...['lib', 'services', 'packaging', 'test/*.test.ts'],
        ...['agents', 'bench', 'cli', 'cluster', 'man', 'sim', 'tls'].map(
          (folder) => `test/${folder}`,
        ),
      ],
    },
  },
  {
    // These tests mostly wait for their clusters, so two can run at the same time: test/cluster/turn.ts.
    command: ['env', 'KOI_TEST_SHARED=1', 'ava', '--concurrency=2'],
    parts: {
      e2e: ['test/e2e'],
      clients: ['test/certificates', 'test/http', 'test/foreign', 'test/fuzz', 'test/package'],
      hosts: ['test/hosts', 'test/redis', 'test/alone'],
      mysql: ['test/mysql-family'],
      postgresql: ['test/postgresql'],
    },
  },
  {
    command: ['ava'],
    parts: { systemd: ['--concurrency=2', '--timeout=15m', 'test/systemd'] },
  },
];

/** The commands that run the given parts: one for each lane that contains any of them. */
export function commandsOf(names: readonly string[]): readonly Lane['command'][] {
  const known = [...new Set(LANES.flatMap(({ parts }) => Object.keys(parts)))];
  const unknown = names.filter((name) => !known.includes(name));
  if (unknown.length > 0 || names.length === 0) {
    throw new Error(`name parts of the tests: ${known.join(', ')}; not ${unknown.join(', ')}`);
  }
  return LANES.flatMap(({ command, parts }): readonly Lane['command'][] => {
    const files = names.flatMap((name) => parts[name] ?? []);
    return files.length === 0 ? [] : [[...command, ...files]];
  });
}
