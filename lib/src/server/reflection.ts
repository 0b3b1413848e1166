// Serves gRPC reflection from the descriptors in the generated code, so that generic clients need no .proto files.
// One implementation serves v1 and v1alpha, whose messages are the same.
import { createRegistry, type DescFile, toBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema } from '@bufbuild/protobuf/wkt';
import {
  ServerReflection,
  type ServerReflectionRequest,
} from '@koi/gen/grpc/reflection/v1/reflection_pb';
import { quoted } from '../base/escape-control-characters.ts';
import { Status } from '../rpc/status-code.ts';
import type { Server } from './server.ts';

/** The older name of the service, which many tools still use. */
export const REFLECTION_ALPHA = 'grpc.reflection.v1alpha.ServerReflection';

/** Lets a server describe its services, and everything that their files import. */
export function addReflection(server: Server): void {
  const services = [...server.services, ServerReflection];
  const files = withImports(services.map(({ file }) => file));
  const registry = createRegistry(...files.values());

  /** The file of a service, a message or an enum, or of one of its parts, such as a method. */
  function fileOf(symbol: string): DescFile | undefined {
    return (registry.get(symbol) ?? registry.get(symbol.replace(/\.[^.]*$/, '')))?.file;
  }

  function answer({ messageRequest }: ServerReflectionRequest) {
    switch (messageRequest.case) {
      case 'fileByFilename':
        return fileAnswer(files.get(messageRequest.value), `file ${quoted(messageRequest.value)}`);
      case 'fileContainingSymbol':
        return fileAnswer(fileOf(messageRequest.value), `symbol ${quoted(messageRequest.value)}`);
      case 'listServices':
        return {
          case: 'listServicesResponse' as const,
          value: { service: services.map(({ typeName }) => ({ name: typeName })) },
        };
      case 'allExtensionNumbersOfType':
        // koi has no extensions.
        return {
          case: 'allExtensionNumbersResponse' as const,
          value: { baseTypeName: messageRequest.value },
        };
      default:
        return refusal(
          Status.INVALID_ARGUMENT,
          'the request asks for nothing that this server has',
        );
    }
  }

  async function* serverReflectionInfo(requests: AsyncIterable<ServerReflectionRequest>) {
    for await (const request of requests) {
      yield { validHost: request.host, originalRequest: request, messageResponse: answer(request) };
    }
  }

  server.add(ServerReflection, { serverReflectionInfo });
  server.add(ServerReflection, { serverReflectionInfo }, REFLECTION_ALPHA);
}

/** A file with everything that it imports, so that one answer is enough. */
function fileAnswer(file: DescFile | undefined, what: string) {
  if (file === undefined) return refusal(Status.NOT_FOUND, `this server does not know ${what}`);
  const fileDescriptorProto = [...withImports([file]).values()].map(({ proto }) =>
    toBinary(FileDescriptorProtoSchema, proto),
  );
  return { case: 'fileDescriptorResponse' as const, value: { fileDescriptorProto } };
}

function refusal(errorCode: Status, errorMessage: string) {
  return { case: 'errorResponse' as const, value: { errorCode, errorMessage } };
}

/** These files and then their imports, by the names under which others import them. */
function withImports(files: readonly DescFile[]): ReadonlyMap<string, DescFile> {
  const found = new Set(files);
  // The loop also visits the files that it adds.
  for (const { dependencies } of found) for (const file of dependencies) found.add(file);
  return new Map([...found].map((file) => [file.proto.name, file]));
}
