// The file pg_control, as pg_controldata shows it: what is known of data whose server does not answer.
import { join } from 'node:path';
import type { Position } from '../../core/facts/position.ts';
import { textOf } from '../../io/owned-files.ts';
import { runProgram } from '../../io/programs.ts';
import { MIRRORED, type ServerSettings } from '../core/server-settings.ts';
import { offsetOf } from '../core/wal-names.ts';

/** The fields of pg_control that koi uses. */
export interface Control {
  readonly identity: string;
  /** Whether the server last ran as a primary, and whether it has shut down in order as one. */
  readonly wasPrimary: boolean;
  readonly isShutDown: boolean;
  /** Whether it has shut down in order as a standby. */
  readonly isStandbyShutDown: boolean;
  readonly checkpoint: Position;
  readonly redo: bigint;
  /** How far a standby has to replay before its data are consistent. */
  readonly minimum: Position | undefined;
  /** Whether the data are a copy or rewound, and the replay has not reached the end of that backup or rewind. */
  readonly isInBackup: boolean;
  /** The mirrored settings of the primary that these data have last followed. */
  readonly least: ServerSettings;
  readonly canBeRewound: boolean;
  readonly hasChecksums: boolean;
  readonly segmentBytes: number;
  readonly pageBytes: number;
  /** The last number that an index of an unlogged table has taken in place of a position in the WAL. */
  readonly unloggedCounter: bigint;
}

/** Parses the output of pg_controldata. Returns undefined if it lacks the system identifier or the last checkpoint. */
export function parseControlData(text: string): Control | undefined {
  const fields = new Map(
    [...text.matchAll(/^([^:\n]+): *(.*)$/gm)].map(([, name, value]) => [name, value]),
  );
  const position = (timeline: string, location: string): Position | undefined => {
    const [history, offset] = [Number(fields.get(timeline)), offsetOf(fields.get(location))];
    return history > 0 && offset !== undefined ? { history, offset } : undefined;
  };
  const identity = fields.get('Database system identifier') ?? '';
  const checkpoint = position("Latest checkpoint's TimeLineID", 'Latest checkpoint location');
  if (!/^\d+$/.test(identity) || checkpoint === undefined) return undefined;
  const state = fields.get('Database cluster state') ?? '';
  const least = MIRRORED.map(
    (name) => [name, fields.get(`${name.replace('transaction', 'xact')} setting`)] as const,
  );
  const hasChecksums = fields.get('Data page checksum version') !== '0';
  return {
    identity,
    wasPrimary: ['in production', 'shutting down', 'shut down', 'in crash recovery'].includes(
      state,
    ),
    isShutDown: state === 'shut down',
    isStandbyShutDown: state === 'shut down in recovery',
    checkpoint,
    redo: offsetOf(fields.get("Latest checkpoint's REDO location")) ?? checkpoint.offset,
    minimum: position("Min recovery ending loc's timeline", 'Minimum recovery ending location'),
    isInBackup: offsetOf(fields.get('Backup start location')) !== 0n,
    least: new Map(
      least.flatMap(([name, value = '']) => (/^\d+$/.test(value) ? [[name, value]] : [])),
    ),
    canBeRewound: hasChecksums || fields.get('wal_log_hints setting') === 'on',
    hasChecksums,
    segmentBytes: Number(fields.get('Bytes per WAL segment')),
    pageBytes: Number(fields.get('WAL block size')),
    unloggedCounter: offsetOf(fields.get('Fake LSN counter for unlogged rels')) ?? 0n,
  };
}

/** The last result, so that pg_controldata runs again only if the file has changed. */
let last: { readonly bytes: string; readonly control: Control } | undefined;

/**
 * Reads a data directory's pg_control with pg_controldata. Returns undefined if the file is missing, or if this version
 * cannot read it.
 */
export async function readControl({
  bin,
  data,
}: {
  bin: string;
  data: string;
}): Promise<Control | undefined> {
  const bytes = textOf(join(data, 'global/pg_control'), 'latin1');
  if (bytes === undefined) return undefined;
  if (last?.bytes === bytes) return last.control;
  const { out, errors } = await runProgram(join(bin, 'pg_controldata'), ['-D', data]);
  // pg_controldata only warns of a wrong checksum, and then prints nonsense. Newer versions warn on the error output.
  const control = /CRC checksum does not match/.test(out + errors)
    ? undefined
    : parseControlData(out);
  last = control && { bytes, control };
  return control;
}
