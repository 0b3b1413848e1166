// What an upgrade passes on of the errors of a restore. Its statements have the passwords of roles, user mappings and
// subscriptions. The administrator needs the name of the object that fails.
import { harmlessPart } from './harmless-text.ts';

const NOUNS = 'column|relation|type|function|extension|collation|role|schema|database|locale|name:';
const OBJECT = new RegExp(`\\b(${NOUNS}) "([\\w .-]+)"`, 'g');

/** These lines repeat a statement, or a part of one. */
const STATEMENT = /^\s|\b(STATEMENT|QUERY|CONTEXT|DETAIL|LINE \d+|Command was):/;

/**
 * Returns the ERROR and FATAL messages in the log of an upgrade's schema restore. They keep the names of objects, but
 * no statements or other quoted values, which may have passwords.
 */
export function restoreErrorsIn(log: string): readonly string[] {
  return log.split('\n').flatMap((line) => {
    const [, start = '', message] = /^(.*?)\b(?:ERROR|FATAL): {2}(.*)$/.exec(line) ?? [];
    if (message === undefined || STATEMENT.test(start)) return [];
    return harmlessPart(message.replace(OBJECT, '$1 $2'));
  });
}
