// What happens to a standby's relay log. It has commits that the standby has confirmed, and may be their last copy.

export interface RelayLogFiles {
  readonly index: string;
  /** The files that the index lists, in order. One that does not exist has no size. */
  readonly files: readonly { readonly name: string; readonly bytes: bigint | undefined }[];
  /** The position that the server reports; undefined if it has no source. */
  readonly place: { readonly file: string; readonly offset: bigint } | undefined;
}

/** Why these files are not the server's relay log. Having found no transaction then proves nothing. */
export function relayLogGap({ index, files, place }: RelayLogFiles): string | undefined {
  if (place === undefined) return undefined;
  const start = files.findIndex(({ name }) => name === place.file);
  if (start < 0) return `${index} does not list ${place.file || 'its last file'}`;
  const missing = files.slice(start).find(({ bytes }) => bytes === undefined);
  if (missing !== undefined) return `${missing.name} is gone`;
  return (files[start]?.bytes ?? 0n) < place.offset ? `${place.file} has lost its end` : undefined;
}

export interface RelayLogFacts {
  /** Whether koi has found transactions there that are not executed. */
  readonly hasRest: boolean;
  /** Whether it has read all that the server has received. Otherwise the standby no longer counts as whole. */
  readonly isComplete: boolean;
  /** Only a deletion lets the server fetch it again: it still counts on these files, or is a read replica. */
  readonly blocksFetch: boolean;
}

/** `keep`: until another host gives the standby its commits back, or an administrator accepts their loss. */
export function relayLogFate(facts: RelayLogFacts): 'execute' | 'keep' | 'delete' {
  if (facts.hasRest) return 'execute';
  return facts.isComplete || facts.blocksFetch ? 'delete' : 'keep';
}
