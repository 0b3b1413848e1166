// Converts paths that have one character for each byte. The name of a user's file need not be valid UTF-8.

export function bytesOf(raw: string): Buffer {
  return Buffer.from(raw, 'latin1');
}

export function rawOf(path: string | Uint8Array): string {
  return Buffer.from(path).toString('latin1');
}
