// A web server that receives notifications in tests, as a chat server would.

import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { until } from '@koi/lib/base/until.fixture';

export interface Notice {
  readonly impact?: string;
  readonly number: number;
  readonly kind: string;
  readonly text: string;
  readonly group?: string;
}

/** `answer`: returns the HTTP status for each notification, or 0 to never answer. */
export async function openReceiver(answer: (notice: Notice) => number = () => 200) {
  const notices: Notice[] = [];
  const server = createServer(async (request, response) => {
    const notice: Notice = JSON.parse(await text(request));
    notices.push(notice);
    const status = answer(notice);
    if (status !== 0) response.writeHead(status).end('thanks');
  }).listen(0, '127.0.0.1');
  await new Promise((resolve) => server.once('listening', resolve));
  const place = server.address();
  return {
    url: typeof place === 'object' ? `http://127.0.0.1:${place?.port}/secret` : '',
    notices,
    async until(holds: () => boolean): Promise<void> {
      await until(holds, { explain: () => `only these arrived: ${JSON.stringify(notices)}` });
    },
    close(): void {
      server.close();
      server.closeAllConnections();
    },
  };
}
