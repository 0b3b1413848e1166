// Defines the seed of all tests that draw random cases. It is fixed, so that a failure repeats. KOI_SEED=N chooses
// another one.
const text = process.env['KOI_SEED'] ?? '1';
if (!/^\d{1,9}$/.test(text)) {
  throw new Error(`KOI_SEED must be a whole number of at most nine digits, not "${text}"`);
}

export const SEED = Number(text);
