// Reads what a service has stored in the charter, from an elector's record among the fixtures.
import { decodeRecord, RECORD_FILE } from '../../services/elector/src/io/record-file.ts';
import type { Fixture } from './fixtures.ts';

/** Returns the value of the only service in the record that lies in this directory of the fixture. */
export function storedValue(fixture: Fixture, directory: string): string {
  const { charter } = decodeRecord(fixture.text(directory, RECORD_FILE), RECORD_FILE);
  return charter?.values[0]?.text ?? '';
}
