// The text of the file DATA.koi. Its first line is the state of the data. The second line has their role, such as
// "primary 7". It is missing in files that were written before c33d94e.
import type { Mark, MarkState } from '../facts/mark.ts';

const STATES = ['first', 'good', 'diverged', 'rewound', 'outdated', 'broken'] as const;
const ROLES = ['standby', 'primary', 'by-hand'] as const;

/** Returns the word that is stored for a state. The word for `diverged` is "astray". */
function wordOf(state: MarkState): string {
  return state === 'diverged' ? 'astray' : state;
}

/**
 * Parses the text of the file DATA.koi. A missing file (undefined) gives the state `none`, and an unknown state
 * `broken`.
 */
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

/** Formats a mark as the two lines of the file DATA.koi: the state, then role and history. The second may be empty. */
export function markLines({ state, role, history }: Mark): readonly [string, string] {
  return [wordOf(state), [role, history].filter((word) => word !== undefined).join(' ')];
}
