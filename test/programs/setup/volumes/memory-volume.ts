// The twin of `koi-setup volume-step` for hosts in memory. It applies the same rules as a real host.
import { labelOf } from '@koi/lib/services/drbd-volume';
import type {
  DeviceFacts,
  DirectoryFacts,
  VolumeFacts,
  VolumeRequest,
} from '../../../../services/setup/src/hosts/volume-request.ts';
import {
  judgeFirstDevice,
  judgeStandbyDevice,
  needsLabel,
  sourceOf,
} from '../../../../services/setup/src/volumes/volume-rules.ts';
import type { AddingHost } from '../adding/adding-world.ts';

export const BLANK: DeviceFacts = { bytes: 1_024 ** 3, signatures: [] };
export const EMPTY: DirectoryFacts = {
  hasEntries: false,
  hasKept: false,
  files: 0,
  bytes: 0,
  users: [],
};
export const FILLED: DirectoryFacts = { ...EMPTY, hasEntries: true, files: 120, bytes: 5_000_000 };

export function labelled(volume: string, hasData = false): DeviceFacts {
  return { ...BLANK, metadata: { label: labelOf(volume), hasData, isConsistent: hasData } };
}

export function volumeFactsOf({ has }: AddingHost): VolumeFacts {
  const tools = { module: '8.4.11', packages: [], countsUsage: false, ports: [], minors: [] };
  return { ...tools, device: BLANK, directory: EMPTY, ...has.volume };
}

function changesOf(facts: VolumeFacts, request: VolumeRequest): Partial<VolumeFacts> {
  if (request.kind === 'install') return { packages: [], countsUsage: false };
  if (request.kind === 'inspect') return {};
  const { volume, directory } = request;
  const moved = { ...EMPTY, hasKept: facts.directory.hasKept || facts.directory.hasEntries };
  switch (request.kind) {
    case 'check':
      return {};
    case 'label':
      return needsLabel(judgeStandbyDevice(facts, request, request.bytes))
        ? { device: labelled(volume) }
        : {};
    case 'format': {
      if (judgeFirstDevice(facts, request) !== 'blank') return {};
      const device = { ...labelled(volume), signatures: [{ type: 'ext4', uuid: volume }] };
      return { device, note: { volume, directory, stage: 'formatted' } };
    }
    case 'fill':
      judgeFirstDevice(facts, request);
      sourceOf(facts, request);
      return {
        device: labelled(volume, true),
        directory: moved,
        note: { volume, directory, stage: 'live' },
      };
    case 'mount-point':
      return { directory: moved };
    case 'finish':
      return { note: undefined };
  }
}

export function takeVolumeStep(host: AddingHost, request: VolumeRequest): void {
  const facts = volumeFactsOf(host);
  host.change({ volume: { ...facts, ...changesOf(facts, request) } });
}
