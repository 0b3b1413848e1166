// The licences that dependencies may have: permissive ones, which require little more than including their text.

/** By their SPDX names. */
export const ALLOWED_LICENCES: readonly string[] = [
  '0BSD',
  'Apache-2.0',
  'BlueOak-1.0.0',
  'BSD-2-Clause',
  'BSD-3-Clause',
  'ISC',
  'MIT',
];

/** Whether an SPDX expression can be satisfied with these licences alone. An unreadable expression cannot. */
export function isAllowed(expression: string): boolean {
  let left = expression.replace(/[^\s()]+/g, (word) => {
    if (word === 'AND' || word === 'OR') return word;
    return ALLOWED_LICENCES.includes(word) ? 'yes' : 'no';
  });
  // Evaluates the innermost parentheses first, and AND before OR, until a single word is left or nothing changes.
  for (let before = ''; before !== left;) {
    before = left;
    left = left
      .replace(/\((yes|no)\)/g, '$1')
      .replace(/\b(yes|no) AND (yes|no)\b/, (_, one, other) => (one === 'yes' ? other : 'no'))
      .replace(/(?<!AND )\b(yes|no) OR (yes|no)\b(?! AND)/, (_, one, other) =>
        one === 'yes' ? 'yes' : other,
      );
  }
  return left === 'yes';
}
