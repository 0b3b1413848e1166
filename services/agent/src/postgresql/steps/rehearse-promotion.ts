// T1: tries on a standby whether its disks would take the writes of a promotion.
import { join } from 'node:path';
import { formatBytes } from '@koi/lib/base/byte-size';
import { freeBytesIn } from '../../io/data-directory.ts';
import { rehearseMark } from '../../io/mark-file.ts';
import { Refusal } from '../../io/repeated-probe.ts';

const MEGABYTE = 1024 * 1024;

/** A standby reuses its old segments. A promotion copies the last one to a new file, and may prepare the next. */
const NEW_SEGMENTS = 2;

/** Rejects unless the disks would take the writes of a promotion: new WAL segments and koi's mark. Promotes nothing. */
export async function rehearsePromotion(data: string, segmentBytes: number): Promise<void> {
  const wal = join(data, 'pg_wal');
  const needed = NEW_SEGMENTS * segmentBytes + MEGABYTE;
  if (freeBytesIn(wal) < needed)
    throw new Refusal(
      `a promotion needs ${formatBytes(needed)} of free space in ${wal}: free up space there`,
    );
  await rehearseMark(data);
}
