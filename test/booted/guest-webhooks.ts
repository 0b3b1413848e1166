// Checks that the electors of booted hosts can post a notification, under the shipped unit.
import type { ExecutionContext } from 'ava';
import type { GuestCluster } from './guest-cluster.ts';

const RECEIVER = 'http.createServer((_, answer) => answer.end("thanks")).listen(8099)';

/** Gives each host a web server on its loopback as its only receiver, and sends the test message. */
export async function assertWebhooksWork(t: ExecutionContext, cluster: GuestCluster) {
  for (const guest of cluster.running) {
    await guest.type(`set -e
      systemd-run /usr/lib/koi/node -e '${RECEIVER}'
      sed -i /^notify:/d /etc/koi/koi.yaml
      echo 'notify: { people: "http://127.0.0.1:8099/" }' >>/etc/koi/koi.yaml
      systemctl reload koi-elector`);
    await guest.untilSucceeds('ss -Hltn sport 8099 | grep .');
  }
  const said = await cluster.guest('a').type('koi-admin test-notify');
  t.is(said.match(/answered 200: thanks/g)?.length, cluster.running.length, said);
}
