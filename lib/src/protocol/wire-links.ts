// Translates the faults of links, which electors send in their heartbeats and runners in their reports.
import { LinkFaultKind } from '@koi/gen/koi/link/v1/link_service_pb';
import * as w from '../rpc/wire-table.ts';
import { enumCodec } from '../rpc/wire-value.ts';
import type { LinkFault } from './link-fault.ts';

/** As many as there can be electors. */
const LINK_FAULTS_MAX = 16;

const kind = enumCodec<LinkFault['kind'], LinkFaultKind>(LinkFaultKind);

const linkFault = w.message('link_fault', {
  elector: w.name,
  // An unknown value from a later release must not invalidate the whole heartbeat.
  kind: { ...kind, fromWire: (wire: LinkFaultKind) => kind.find(wire) ?? 'cut' },
} satisfies w.Table<LinkFault>);

/** The codec for a daemon's list of faults. An empty one is decoded as undefined. */
export const linkFaults = w.orMissing(
  w.listOf<
    LinkFault,
    Parameters<typeof linkFault.fromWire>[0],
    ReturnType<typeof linkFault.toWire>
  >(linkFault, LINK_FAULTS_MAX),
  [],
);
