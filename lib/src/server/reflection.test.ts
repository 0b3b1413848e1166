// Tests reflection over a listener: a client without any .proto file can find every service and message.

import type { MessageInitShape } from '@bufbuild/protobuf';
import { create, createFileRegistry, fromBinary } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';
import type { ServerReflectionRequestSchema } from '@koi/gen/grpc/reflection/v1/reflection_pb';
import { ServerReflection } from '@koi/gen/grpc/reflection/v1/reflection_pb';
import test, { type ExecutionContext } from 'ava';
import { createChangeSignal } from '../base/change-signal.ts';
import { openChannel, openClient } from '../rpc/channel.fixture.ts';
import { grpcDefinition } from '../rpc/rpc-definition.ts';
import { EchoService } from './echo-service.fixture.ts';
import { ServerReflectionAlpha } from './reflection.ts';
import { createServer, listen } from './server.ts';
import { addStandardServices } from './standard-services.ts';

const reflectionAlphaDefinition = grpcDefinition(ServerReflectionAlpha);
const reflectionDefinition = grpcDefinition(ServerReflection);

type Question = NonNullable<
  MessageInitShape<typeof ServerReflectionRequestSchema>['messageRequest']
>;

async function serve(t: ExecutionContext, definition = reflectionDefinition) {
  const server = createServer();
  server.services.add(EchoService);
  addStandardServices(server, {
    serves: () => true,
    changes: createChangeSignal(),
  });
  const listener = await listen(server, '127.0.0.1:0');
  const channel = openChannel(listener.address);
  t.teardown(async () => {
    channel.close();
    await listener.stop(0);
  });
  const client = openClient(definition, channel);
  return async (messageRequest: Question) => {
    async function* one() {
      yield { host: 'h', messageRequest };
    }
    for await (const { messageResponse, validHost } of client.serverReflectionInfo(one())) {
      t.is(validHost, 'h');
      return messageResponse;
    }
    throw new Error('no answer');
  };
}

for (const [version, definition] of [
  ['v1', reflectionDefinition],
  ['v1alpha', reflectionAlphaDefinition],
] as const) {
  test(`${version}: every listed service can be built from the files that are told of it`, async (t) => {
    const ask = await serve(t, definition);
    const listed = await ask({ case: 'listServices', value: '*' });
    if (listed.case !== 'listServicesResponse') throw new Error(`${listed.case}`);
    const names = listed.value.service.map(({ name }) => name);
    t.deepEqual(names, [
      EchoService.typeName,
      'grpc.health.v1.Health',
      'grpc.reflection.v1.ServerReflection',
      'grpc.reflection.v1alpha.ServerReflection',
    ]);
    for (const value of names) {
      const found = await ask({ case: 'fileContainingSymbol', value });
      if (found.case !== 'fileDescriptorResponse') throw new Error(`${found.case}`);
      const file = found.value.fileDescriptorProto.map((bytes) =>
        fromBinary(FileDescriptorProtoSchema, bytes),
      );
      // A registry needs the imported files first.
      const set = create(FileDescriptorSetSchema, { file: file.toReversed() });
      t.truthy(createFileRegistry(set).getService(value));
    }
  });
}

test('files, messages, enums and methods are found by name, and unknown names are refused', async (t) => {
  const ask = await serve(t);
  const cases = async (question: Question) => (await ask(question)).case;
  const found = 'fileDescriptorResponse';
  const file = 'google/protobuf/wrappers.proto';
  t.is(await cases({ case: 'fileByFilename', value: file }), found);
  for (const value of [
    'google.protobuf.StringValue',
    'google.protobuf.StringValue.value',
    'google.rpc.ErrorInfo',
    'grpc.health.v1.HealthCheckResponse.ServingStatus',
    `${EchoService.typeName}.CountUp`,
  ]) {
    t.is(await cases({ case: 'fileContainingSymbol', value }), found, value);
  }
  const extension = { containingType: 'google.protobuf.StringValue', extensionNumber: 1 };
  for (const question of [
    { case: 'fileContainingSymbol', value: 'x.Y' },
    { case: 'fileContainingSymbol', value: `${EchoService.typeName}.Nothing` },
    { case: 'fileByFilename', value: 'x.proto' },
    { case: 'fileContainingExtension', value: extension },
    { case: 'allExtensionNumbersOfType', value: 'x.Y' },
  ] as const) {
    t.like(await ask(question), { case: 'errorResponse', value: { errorCode: 5 } }, question.case);
  }
  t.like(await ask({ case: undefined }), { case: 'errorResponse', value: { errorCode: 3 } });
});
