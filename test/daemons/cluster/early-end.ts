// Lets a harness keep its logs and remove its hosts if its process is ended early, as after ava's timeout.

/** Without a handler, these signals would end a process without its `exit` event. */
const ENDING_SIGNALS = ['SIGINT', 'SIGTERM', 'SIGHUP'] as const;

/** Returns a function that cancels this. */
export function atEarlyEnd(remove: () => void): () => void {
  const exit = () => process.exit(1);
  process.once('exit', remove);
  // Not `once`: a second signal must not interrupt the removal.
  for (const signal of ENDING_SIGNALS) process.on(signal, exit);
  return () => {
    process.removeListener('exit', remove);
    for (const signal of ENDING_SIGNALS) process.removeListener(signal, exit);
  };
}
