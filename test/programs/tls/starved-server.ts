// Started by starved-server.test.ts with a low limit of open files: serves health checks without TLS, and prints its
// port.
import { Health } from '@koi/gen/grpc/health/v1/health_pb';
import { createServer, listen } from '@koi/lib/server/server';
import { createHealthService } from '@koi/lib/server/standard-services';

const server = createServer();
const changes = { async *watch() {} };
server.add(Health, createHealthService([Health.typeName], { serves: () => true, changes }));
const { port } = await listen(server, '127.0.0.1:0');
console.log(port);
