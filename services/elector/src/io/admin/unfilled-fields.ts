// Lets the compiler name the fields of an API message that a view would leave empty. wire-view.ts matches fields by
// name, so renaming a field of the core would otherwise compile, and empty a released field.
import type { Message } from '@bufbuild/protobuf';
import type { Duration, Timestamp } from '@bufbuild/protobuf/wkt';

/** The type of a field that is set, or of one element if it is a list. */
type Element<Field> = Field extends readonly (infer One)[] ? One : NonNullable<Field>;

/** The names that a view may have for a field of the message. */
type ViewName<Name> = Name | (Name extends `${infer Start}Time` ? `${Start}At` | 'at' : never);

/** The view's value for a field of the message; `never` if no variant of the view has one. */
type Source<View, Name> = View extends unknown ? View[ViewName<Name> & keyof View] : never;

/** The paths of the fields of `Wire`, at any depth, that `View` lacks: for example `restart.waitingFor`. */
export type UnfilledFields<Wire, View> = Wire extends Duration | Timestamp
  ? never
  : Wire extends Message
    ? UnfilledAmong<Wire, View, Exclude<keyof Wire, keyof Message>>
    : never;

type UnfilledAmong<Wire, View, Name extends keyof Wire> = Name extends string
  ? [Source<View, Name>] extends [never]
    ? Name
    : `${Name}.${UnfilledFields<Element<Wire[Name]>, Element<Source<View, Name>>>}`
  : never;
