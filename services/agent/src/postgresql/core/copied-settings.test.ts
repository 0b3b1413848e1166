// What a new standby keeps when the copy brings the primary's postgresql.auto.conf.
import test from 'ava';
import { withOwnSettings } from './copied-settings.ts';
import { SETTINGS } from './syntax.ts';

const SHARED = "# By ALTER SYSTEM.\nwork_mem = '9MB'\nsynchronous_standby_names = 'b'\n";
const ADDRESS = "listen_addresses = 'localhost,192.0.2.2'\n";
const CERTIFICATE = "ssl_cert_file = '/etc/a.pem'\n";

const ROWS: readonly (readonly [copied: string, present: string, main: string, result: string])[] =
  [
    [SHARED, "jit = 'off'\n", '', SHARED],
    ["listen_addresses = 'localhost,192.0.2.1'\n", ADDRESS, '', ADDRESS],
    ["listen_addresses = '192.0.2.1'\n", '', '', ''],
    ["listen_addresses = '*'\n", '', '', "listen_addresses = '*'\n"],
    [CERTIFICATE, '', "ssl_cert_file = '/etc/b.pem'\n", ''],
    [CERTIFICATE, '', '', CERTIFICATE],
    ["shared_buffers = '64GB'\nlog_directory = '/logs'\n", '', '', ''],
  ];

test("the primary's ALTER SYSTEM does not replace what belongs to this host", (t) => {
  for (const [copied, present, main, result] of ROWS) {
    const lines = SETTINGS.linesIn(`${main}${present}`).map((line) => ({ ...line, place: '' }));
    t.is(withOwnSettings({ copied, present, own: { lines }, differs: ['shared_buffers'] }), result);
  }
});
