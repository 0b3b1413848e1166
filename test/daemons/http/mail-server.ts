// The part of a mail server that one message needs.
import { createServer, type Server } from 'node:net';
import { createInterface } from 'node:readline';

/** `receive` gets each line that a client sends. */
export function createMailServer(receive: (line: string) => void): Server {
  return createServer((socket) => {
    let isBody = false;
    const answer = (text: string) => void socket.write(`${text}\r\n`);
    answer('220 test');
    createInterface({ input: socket }).on('line', (line) => {
      receive(line);
      if (isBody && line !== '.') return;
      isBody = line === 'DATA';
      answer(isBody ? '354 go on' : line === 'QUIT' ? '221 bye' : '250 fine');
    });
  });
}
