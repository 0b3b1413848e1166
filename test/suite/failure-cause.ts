// Says in a few lines why a test has failed, for the summary: the log of a CI run may keep only its end.
import { pathToFileURL } from 'node:url';
import { stripVTControlCharacters } from 'node:util';

/** The fields of ava's errors that matter here. */
export interface AvaError {
  readonly message?: string;
  readonly stack?: string;
  /** The name of the assertion that has failed. */
  readonly assertion?: string;
  /** The values of an assertion, each with a `label` and `formatted`. */
  readonly formattedDetails?: unknown;
  /** A thrown value that is not an error. */
  readonly formattedError?: string;
}

const PLACES_MAX = 3;

/** The places in the project's files come first, then the values: the message may be a long log. */
export function causeOf(error: AvaError): string {
  const { stack = '', message = '', assertion, formattedDetails, formattedError = '' } = error;
  const details = (Array.isArray(formattedDetails) ? formattedDetails : []).map(
    ({ label, formatted }) => `${label}\n${formatted}`,
  );
  // ava wraps a thrown error in one of its own, but keeps its stack, which starts with its message.
  const thrown = assertion ? '' : stack.replaceAll(/^ +at .*$/gm, '').trim();
  const texts = thrown === '' ? [...details, message, formattedError] : [thrown];
  return stripVTControlCharacters([placesIn(stack), ...texts].join('\n'))
    .split('\n')
    .filter((line) => line.trim() !== '')
    .join('\n');
}

function placesIn(stack: string): string {
  const project = `${pathToFileURL(process.cwd())}/`;
  const places = [...stack.matchAll(/^ +at .*?(file:[^()]+:\d+):\d+\)?$/gm)]
    .map(([, place = '']) => place.replace(project, ''))
    .filter((place) => !place.includes('node_modules/'));
  return places.length === 0 ? '' : `at ${places.slice(0, PLACES_MAX).join(', ')}`;
}
