// The text that a master stores in the cluster, such as "1 3fa9c2d1:77b0e4aa": the number of its format, and the key
// and token of each directory whose files the cluster has adopted.
import type { Directory } from './snapshot.ts';

/** Returns the tokens by the directories' keys. */
export function tokensIn(value: string): ReadonlyMap<string, string> {
  const pairs = [...value.matchAll(/ (\w+):(\w+)/g)];
  return new Map(pairs.map(([, key = '', token = '']) => [key, token]));
}

/** Returns the value for the master's directories. It stays empty until one has been adopted. */
export function valueFor(directories: readonly Directory[], before: string): string {
  const tokens = tokensIn(before);
  const words = directories.flatMap(({ key, token: own }) => {
    const token = tokens.get(key) ?? own;
    return token === '' ? [] : `${key}:${token}`;
  });
  return before === '' && words.length === 0 ? '' : ['1', ...words].join(' ');
}

/** R2: returns the adopted directories of which this host has no complete copy. */
export function incompleteOf(directories: readonly Directory[], value: string) {
  const tokens = tokensIn(value);
  return directories.filter(({ key, token }) => (tokens.get(key) ?? token) !== token);
}

const LACKS = {
  'never-copied': 'is not a complete copy yet',
  unmounted: 'is not mounted',
  replaced: 'was removed or replaced',
  emptied: 'was emptied',
};

/** R2: returns why a master does not let standbys copy a directory, or undefined if it does let them. */
export function whyNotOffered({ path, key, token, lack, refusal }: Directory, value: string) {
  return tokensIn(value).get(key) === token ? refusal : `${path} ${LACKS[lack ?? 'never-copied']}`;
}

/** R2: returns why this host does not have all of the cluster's directories, or undefined if it has. */
export function whyIncomplete(directories: readonly Directory[], value: string) {
  const [first] = incompleteOf(directories, value);
  if (first !== undefined) return `${first.path} ${LACKS[first.lack ?? 'never-copied']}`;
  const isNamed = (key: string) => directories.some((one) => one.key === key);
  if ([...tokensIn(value).keys()].every(isNamed)) return undefined;
  return "this host's settings lack one of the master's directories: run koi-setup copy-services to update them";
}
