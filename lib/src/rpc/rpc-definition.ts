// Converts a service that protoc-gen-es generated into the form that nice-grpc needs.
import {
  create,
  type DescMessage,
  type DescMethod,
  type DescService,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import type { MethodDefinition } from 'nice-grpc';
import { checkFields } from './field-count.ts';

type Method = Pick<DescMethod, 'input' | 'output' | 'methodKind'>;

/** One RPC: it accepts incomplete messages to send, and returns complete ones. */
export type GrpcMethod<Of extends Method> = MethodDefinition<
  MessageInitShape<Of['input']>,
  MessageShape<Of['input']>,
  MessageInitShape<Of['output']>,
  MessageShape<Of['output']>,
  Of['methodKind'] extends 'client_streaming' | 'bidi_streaming' ? true : false,
  Of['methodKind'] extends 'server_streaming' | 'bidi_streaming' ? true : false
>;

/** A service in the form of nice-grpc, for clients and servers. */
export type GrpcDefinition<Service extends DescService> = {
  [Name in keyof Service['method']]: GrpcMethod<Service['method'][Name]>;
};

/** Converts a generated protobuf service descriptor into the service definition that nice-grpc needs. */
export function grpcDefinition<Service extends DescService>(
  service: Service,
): GrpcDefinition<Service> {
  const methods = Object.entries<DescMethod>(service.method).map(([key, method]) => [
    key,
    methodOf(method, `/${service.typeName}/${method.name}`),
  ]);
  // TypeScript loses the type of each method here.
  return Object.fromEntries(methods) as GrpcDefinition<Service>;
}

const encoded = new WeakMap<object, Uint8Array>();

/**
 * Creates a protobuf message and caches its encoding, for a message that is sent often. Do not change it afterwards.
 */
export function encodedOnce<Desc extends DescMessage>(
  desc: Desc,
  init: MessageInitShape<Desc>,
): MessageShape<Desc> {
  const message = create(desc, init);
  encoded.set(message, toBinary(desc, message));
  return message;
}

function methodOf({ input, output, methodKind }: DescMethod, path: string) {
  const write = (desc: DescMessage) => (init: Record<string, unknown>) =>
    encoded.get(init) ?? toBinary(desc, create(desc, init));
  return {
    path,
    requestStream: methodKind === 'client_streaming' || methodKind === 'bidi_streaming',
    responseStream: methodKind === 'server_streaming' || methodKind === 'bidi_streaming',
    requestSerialize: write(input),
    requestDeserialize(bytes: Uint8Array) {
      // A request may come from a stranger, and may cost more to decode than its size suggests.
      checkFields(input, bytes);
      return fromBinary(input, bytes);
    },
    responseSerialize: write(output),
    responseDeserialize: (bytes: Uint8Array) => fromBinary(output, bytes),
    options: {},
  };
}
