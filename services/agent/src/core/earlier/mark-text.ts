// The text of the file DATA.koi. Its first line is the state of the data, which is all that earlier releases read. A
// second line has their role, such as "primary 7".
import type { Mark, MarkState } from '../facts/mark.ts';

const STATES = ['first', 'good', 'diverged', 'rewound', 'outdated', 'broken'] as const;
const ROLES = ['standby', 'primary', 'by-hand'] as const;

/** All releases store diverged data as "astray". */
function wordOf(state: MarkState): string {
  return state === 'diverged' ? 'astray' : state;
}

/** `text`: undefined if there is no file. */
export function markIn(text: string | undefined): Mark {
  if (text === undefined) return { state: 'none' };
  const [first, second = ''] = text.split('\n');
  const [word, number = ''] = second.split(' ');
  const role = ROLES.find((one) => one === word);
  return {
    state: STATES.find((one) => wordOf(one) === first) ?? 'broken',
    ...(role && { role }),
    ...(/^\d{1,15}$/.test(number) && { history: Number(number) }),
  };
}

/** The second line may be empty. */
export function markLines({ state, role, history }: Mark): readonly [string, string] {
  return [wordOf(state), [role, history].filter((word) => word !== undefined).join(' ')];
}
