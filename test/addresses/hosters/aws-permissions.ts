// Stands in front of moto, which knows no permissions, and would carry out a dry run of ReplaceRoute. It answers as the
// reference of EC2 describes: `node aws-permissions.ts PORT MOTO-PORT`. An access key with READER may only read.

import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { until } from '@koi/lib/base/until.fixture';

const [port = '', motoPort = ''] = process.argv.slice(2);
const moto = `http://127.0.0.1:${motoPort}/`;

function refusalOf(form: URLSearchParams, authorization: string) {
  if (form.get('Action') !== 'ReplaceRoute') return undefined;
  if (authorization.includes('READER')) return { status: 403, code: 'UnauthorizedOperation' };
  return form.get('DryRun') === 'true' ? { status: 412, code: 'DryRunOperation' } : undefined;
}

const server = createServer(async (request, response) => {
  const body = await text(request);
  const { authorization = '', 'content-type': type = '' } = request.headers;
  const refusal = refusalOf(new URLSearchParams(body), authorization);
  if (refusal !== undefined) {
    const error = `<Error><Code>${refusal.code}</Code><Message>made up</Message></Error>`;
    response.writeHead(refusal.status).end(`<Response><Errors>${error}</Errors></Response>`);
    return;
  }
  const headers = { authorization, 'content-type': type };
  const answer = await fetch(moto, { method: 'POST', headers, body });
  response.writeHead(answer.status).end(await answer.text());
});

await until(() => fetch(`${moto}moto-api/`).catch(() => undefined), {
  what: 'moto listens',
  every: 200,
});
server.listen(Number(port), '127.0.0.1', () => process.stdout.write('listening\n'));
