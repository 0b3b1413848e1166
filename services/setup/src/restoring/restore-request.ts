// The requests of `restore-files` to a host, and their answers. The host may have another release.
import { listOf, Names } from '@koi/lib/services/host-inventory';
import * as v from 'valibot';

const Name = v.pipe(v.string(), v.regex(/^(?!\.\.?$)[^/]+$/));
const Directory = v.pipe(v.string(), v.regex(/^(\/+(?!\.\.?(\/|$))[^/]+)+$/));

/** The files of one directory that a host has set aside at some times, the latest first. They travel together. */
const Parcel = v.object({
  directory: Directory,
  times: listOf(Name),
  files: v.number(),
  bytes: v.number(),
});

export type Parcel = v.InferOutput<typeof Parcel>;

/** `state`: the service's directory in /var/lib/koi-files. `id` is new for each journey of a parcel. */
export const RestoreRequest = v.variant('step', [
  v.object({
    step: v.picklist(['list', 'tidy']),
    state: Directory,
    directories: listOf(Directory),
  }),
  v.object({
    step: v.picklist(['pack', 'receive', 'place', 'discard']),
    state: Directory,
    parcel: Parcel,
    id: Name,
  }),
]);

export type RestoreRequest = v.InferOutput<typeof RestoreRequest>;

export const RestoreAnswer = v.object({
  parcels: v.optional(listOf(Parcel), []),
  notes: v.optional(Names, []),
});

export type RestoreAnswer = v.InferOutput<typeof RestoreAnswer>;
