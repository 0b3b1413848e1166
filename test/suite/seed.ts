// Defines the seed of all tests that draw random cases. It is 1 unless KOI_SEED chooses another one, so a failure
// repeats. Only `npm run explore` draws new ones.
const text = process.env['KOI_SEED'] ?? '1';
if (!/^\d{1,9}$/.test(text)) {
  throw new Error(`KOI_SEED must be a whole number of at most nine digits, not "${text}"`);
}

export const SEED = Number(text);
