// Receives the notifications that daemons send to systemd. Node cannot listen on such a socket, so a few lines of
// Perl do.
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';

/** It ends by itself, so a wait for a missing notice fails, and a killed test leaves no process. */
const LISTENER = `
use Socket;
alarm 120;
$| = 1;
socket(my $socket, AF_UNIX, SOCK_DGRAM, 0) or die $!;
bind($socket, pack_sockaddr_un($ARGV[0])) or die $!;
print "bound\\n";
while (defined(recv($socket, my $text, 4096, 0))) { print join(' ', split(/\\n/, $text)), "\\n" }
`;

export interface NotifyListener {
  /** Waits for a datagram that matches the pattern. Spaces replace its line breaks. */
  hear(pattern: RegExp): Promise<string>;
  close(): Promise<void>;
}

/** Listens on a path, as systemd does on the NOTIFY_SOCKET of a unit. */
export async function listenForNotices(path: string): Promise<NotifyListener> {
  const child = spawn('perl', ['-e', LISTENER, path], { stdio: ['ignore', 'pipe', 'inherit'] });
  const exit = once(child, 'exit');
  const lines = createInterface({ input: child.stdout })[Symbol.asyncIterator]();
  const hear = async (pattern: RegExp): Promise<string> => {
    for (;;) {
      const { value, done } = await lines.next();
      if (done) throw new Error(`nobody said ${pattern}`);
      if (pattern.test(value)) return value;
    }
  };
  await hear(/^bound$/);
  const close = async () => {
    child.kill();
    await exit;
  };
  return { hear, close };
}
