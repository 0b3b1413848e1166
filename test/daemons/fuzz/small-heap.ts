// Gives fuzzed daemons a small heap. With a large one, V8 delays the garbage collection, so a memory leak
// cannot be told from garbage. With a small one, only a daemon with a leak grows, and finally crashes.

/** In MiB. Several times as much as an idle daemon needs. */
const OLD_SPACE = 96;

/** Gives a small heap to everything that `start` starts. */
export async function withSmallHeap<Result>(start: () => Promise<Result>): Promise<Result> {
  const before = process.env['NODE_OPTIONS'];
  process.env['NODE_OPTIONS'] = `${before ?? ''} --max-old-space-size=${OLD_SPACE}`.trim();
  try {
    return await start();
  } finally {
    if (before === undefined) delete process.env['NODE_OPTIONS'];
    else process.env['NODE_OPTIONS'] = before;
  }
}
