// The forms in which the servers store a password. Their rules for passwords judge only one in plain text, so a rule
// that is added later cannot lock koi out, or keep a server from starting.
import { createHash, randomBytes } from 'node:crypto';

const ROUNDS = 5_000;
const DIGITS = './0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz';
const NOTHING = Buffer.alloc(0);

function digestOf(algorithm: string, ...parts: readonly Buffer[]): Buffer {
  return createHash(algorithm).update(Buffer.concat(parts)).digest();
}

/** Returns the password's hash as the plugin `mysql_native_password` stores it. */
export function nativeHash(password: string): string {
  const digest = digestOf('sha1', digestOf('sha1', Buffer.from(password)));
  return `*${digest.toString('hex').toUpperCase()}`;
}

/** The algorithm SHA-crypt, as in crypt(5). */
function shaCrypt(key: Buffer, salt: Buffer): Buffer {
  const sha = (...parts: readonly Buffer[]) => digestOf('sha256', ...parts);
  const repeated = (part: Buffer, times: number) => sha(Buffer.alloc(part.length * times, part));
  const other = sha(key, salt, key);
  const byBits = [...key.length.toString(2)].toReversed().map((bit) => (bit === '1' ? other : key));
  let digest = sha(key, salt, Buffer.alloc(key.length, other), ...byBits);
  const ofKey = Buffer.alloc(key.length, repeated(key, key.length));
  const ofSalt = Buffer.alloc(salt.length, repeated(salt, 16 + digest.readUInt8(0)));
  for (let round = 0; round < ROUNDS; round += 1) {
    const [first, last] = round % 2 === 1 ? [ofKey, digest] : [digest, ofKey];
    digest = sha(
      first,
      round % 3 === 0 ? NOTHING : ofSalt,
      round % 7 === 0 ? NOTHING : ofKey,
      last,
    );
  }
  return digest;
}

/** Encodes a digest with SHA-crypt's own order of the bytes, and its own digits. */
function textOfDigest(digest: Buffer): string {
  const triples = Array.from({ length: 10 }, (_, at) =>
    [0, 10, 20].map((step) => (21 * at + step) % 30),
  );
  const groups = [...triples, [31, 30]].map((places) => {
    const value = places.reduce((sum, place) => sum * 256 + digest.readUInt8(place), 0);
    return Array.from({ length: places.length + 1 }, (_, at) => DIGITS[(value >> (6 * at)) & 63]);
  });
  return groups.flat().join('');
}

/** Returns the password's hash, with a random salt, as the plugin `caching_sha2_password` stores it. */
export function sha2Hash(password: string): string {
  const salt = randomBytes(15).toString('base64');
  return `$A$005$${salt}${textOfDigest(shaCrypt(Buffer.from(password), Buffer.from(salt)))}`;
}
