// The demo's web service: answers with the name of its host. All hosts use the same port, so a second master could not
// start unnoticed. `POST /crash` ends it. Usage: node web-service.mjs HOST PORT READY-FILE
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';

const [host = '', port = '', ready = ''] = process.argv.slice(2);

const server = createServer((request, response) => {
  response.setHeader('connection', 'close');
  if (request.method === 'POST' && request.url === '/crash')
    response.end(`the web service on ${host} crashes now\n`, () => process.exit(1));
  else response.end(`${host}\n`);
});
// If the port is in use, this process ends, and so does the promote script.
server.on('error', (error) => {
  console.error(error.message);
  process.exit(1);
});
server.listen(Number(port), '127.0.0.1', () => writeFileSync(ready, ''));
