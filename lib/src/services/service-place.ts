// Finds the scripts of a service: its own, and those of the agent that its koi-service.yaml names.
import { join } from 'node:path';
import { ACTIONS, type Action, COMMON_ACTIONS } from '../base/service-action.ts';
import type { ServiceDefinition, ServicePlace } from './service-description.ts';

/** A service as read from the services directory, with the place of its scripts. */
export interface FolderEntry extends ServiceDefinition {
  readonly place: ServicePlace;
}

/** Returns the path of a service's entry in the services directory. */
export function pathOf({ place }: Pick<FolderEntry, 'place'>): string {
  return place.kind === 'directory' ? place.directory : place.file;
}

/** Returns the path of a service's script for an action, its own or its agent's, whether the file exists or not. */
export function scriptFile(place: ServicePlace, action: Action): string {
  if (place.kind === 'executable') return place.file;
  const { directory, settings } = place;
  const isShared = settings?.shared.includes(action) === true;
  return join(isShared ? settings.agent : directory, action);
}

/** The actions for which a service can have scripts. */
export function actionsOf(place: ServicePlace): readonly Action[] {
  return place.kind === 'directory' && place.settings !== undefined ? ACTIONS : COMMON_ACTIONS;
}

/** Returns the fingerprint that a service's script for this action had when the services directory was read. */
export function scriptFingerprintIn(
  { place, fingerprint: prints }: Pick<FolderEntry, 'place' | 'fingerprint'>,
  action: Action,
): string {
  return place.kind === 'executable' ? prints : (prints.split(' ')[ACTIONS.indexOf(action)] ?? '');
}
