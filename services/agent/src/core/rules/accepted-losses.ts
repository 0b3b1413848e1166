// The setting `may-lose`, with which an administrator accepts a kind of loss for good.

/** Returns the words that tell how to accept a kind of loss, to follow another remedy. */
export function howToAccept(kind: string): string {
  return `or accept the loss by adding ${kind} to the service's "may-lose" setting`;
}
