// Says which release of Debian the guests boot, and what differs between the releases.

/** `llvm` is the library that the release's PostgreSQL needs. */
export const DEBIANS = {
  bookworm: { postgresql: '15', llvm: 'libllvm14' },
  trixie: { postgresql: '17', llvm: 'libllvm19' },
} as const;

export type Debian = keyof typeof DEBIANS;

/** The release for all tests that do not ask for one: that in KOI_TEST_DEBIAN, or else Debian 13. */
export function chosenDebian(): Debian {
  const name = process.env['KOI_TEST_DEBIAN'] || 'trixie';
  if (isDebian(name)) return name;
  throw new Error(`KOI_TEST_DEBIAN is "${name}": choose from ${Object.keys(DEBIANS).join(', ')}`);
}

function isDebian(name: string): name is Debian {
  return Object.hasOwn(DEBIANS, name);
}
