// Work that takes simulated time, and may be interrupted wherever it waits.

/** How often work that waits for something looks again. */
const LOOKS_EVERY = 15;

/** Work that yields how long it waits. */
export type Work<Value> = Generator<number, Value>;

/** Returns a function that interrupts the work. */
export function runWork<Value>(
  work: Work<Value>,
  timers: { after(delay: number, run: () => void): () => void },
  onEnd: (value: Value) => void,
): () => void {
  let callOff = () => {};
  const proceed = () => {
    const next = work.next();
    if (next.done) onEnd(next.value);
    else callOff = timers.after(next.value, proceed);
  };
  callOff = timers.after(0, proceed);
  return () => callOff();
}

export function* waitFor(
  clock: { readonly now: number },
  holds: () => boolean,
  timeout: number,
): Work<void> {
  const until = clock.now + timeout;
  while (!holds() && clock.now < until) yield LOOKS_EVERY;
}

/** Work that takes no time. */
export function* atOnce<Value>(work: () => Value): Work<Value> {
  yield* [];
  return work();
}
