// Receives notifications on a guest's loopback by HTTP, HTTPS and mail, and appends them to /root/received.
import { appendFileSync, readFileSync } from 'node:fs';
import http from 'node:http';
import https from 'node:https';
import { text } from 'node:stream/consumers';
import { createMailServer } from '../../daemons/http/mail-server.ts';

const note = (line: string) => appendFileSync('/root/received', `${line}\n`);

const receive: http.RequestListener = async (request, response) => {
  note(`${request.socket.localPort} ${await text(request)}`);
  response.end();
};

const tls = { key: readFileSync('/root/chat.key'), cert: readFileSync('/root/chat.crt') };
http.createServer(receive).listen(80, '127.0.0.1');
https.createServer(tls, receive).listen(443, '127.0.0.1');
createMailServer(note).listen(25, '127.0.0.1');
