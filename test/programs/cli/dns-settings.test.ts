// Tests that `check-config` refuses wrong settings of the agent dns, with their line and the remedy.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import test, { type ExecutionContext } from 'ava';
import { koiAdmin } from './koi-admin.ts';
import { TrialHost } from './trial-host.ts';

const KEY = 'key "koi" {\n\talgorithm hmac-sha256;\n\tsecret "c2VjcmV0";\n};\n';

/** The changed setting is in the first line. */
async function check(t: ExecutionContext, setting: string, value: string, key = KEY) {
  const host = new TrialHost(t);
  const file = join(host.folder, 'dns.key');
  writeFileSync(file, key, { mode: 0o600 });
  const usual = { agent: 'dns', name: 'db.example.com', server: '192.0.2.53', 'key-file': file };
  const others = Object.entries(usual).filter(([name]) => name !== setting);
  const lines = [[setting, value], ...others].map((pair) => `${pair.join(': ')}\n`);
  host.write('60-dns/koi-service.yaml', lines.join(''), 0o644);
  return await koiAdmin(['check-config', host.config]);
}

for (const [setting, value, remedy] of [
  ['name', 'db', /must be a fully qualified name/],
  ['name', '"db.example.com\\nupdate delete example.com"', /must be a fully qualified name/],
  ['name', '"*.example.com"', /must be a fully qualified name/],
  ['name', 'db..example.com', /must be a fully qualified name/],
  ['name', '192.0.2.10', /must be a fully qualified name/],
  ['zone', 'ample.com', /must be a suffix of db.example.com, like example.com/],
  ['server', 'ns.example.com', /must be an IP address/],
  ['server', 'fe80::1%eth0', /must not be a link-local address/],
  ['addresses', '192.0.2.1', /must be HOST=ADDRESS/],
  ['addresses', '[a=192.0.2.1, b=192.0.2.2/24]', /\[1\]: must be HOST=ADDRESS/],
  ['addresses', 'a=127.0.1.1', /clients cannot reach/],
  ['addresses', 'a=2001:DB8:0::1', /short form: 2001:db8::1/],
  ['addresses', 'b=192.0.2.2', /add a=ADDRESS/],
  ['ttl', '1500ms', /whole number of seconds/],
  ['interval', '10ms', /at least 1s/],
  ['take-over', 'yes', /that the dns-name check reports/],
] as const) {
  test.serial(`dns: ${setting}: ${value} is refused`, async (t) => {
    const { exit, err } = await check(t, setting, value);
    t.is(exit, 1);
    t.regex(err, new RegExp(`koi-service\\.yaml:1:\\d+: ${setting}`));
    t.regex(err, remedy);
  });
}

for (const [setting, value] of [
  ['name', 'DB.Example.com.'],
  ['zone', 'db.example.com'],
  ['addresses', '[a=192.0.2.1, "a=2001:db8::1", later=192.0.2.4]'],
  ['take-over', 'shop-5c1f09e2b7a4'],
] as const) {
  test.serial(`dns: ${setting}: ${value} is accepted`, async (t) => {
    const { exit, err } = await check(t, setting, value);
    t.is(exit, 0, err);
  });
}

const KEY_TEXT = 'key "koi" { algorithm hmac-md5; secret "c2Vj//mV0"; };\n';

for (const [title, key, code] of [
  ['with comments', `# from ddns-confgen\n${KEY_TEXT}// the end`, 0],
  ['with the rest of ddns-confgen', `${KEY_TEXT}update-policy { grant koi zonesub ANY; };`, 1],
  ['with a second key', KEY_TEXT.repeat(2), 1],
  ['with the long name of MD5', KEY_TEXT.replace('hmac-md5', 'HMAC-MD5.SIG-ALG.REG.INT'), 1],
] as const) {
  test.serial(`dns: a key ${title} is ${code === 0 ? 'accepted' : 'refused'}`, async (t) => {
    t.is((await check(t, 'ttl', '5s', key)).exit, code);
  });
}

test.serial('dns: a key in another form is refused, and not quoted', async (t) => {
  const { exit, err } = await check(t, 'ttl', '5s', 'hmac-sha256:koi:c2VjcmV0\n');
  t.is(exit, 1);
  t.regex(err, /yaml:5:\d+: key-file: \S+ is not a TSIG key: use the format that tsig-keygen/);
  t.notRegex(err, /c2VjcmV0/);
});

test.serial('dns: a key with a byte-order mark is refused', async (t) => {
  const { err } = await check(t, 'ttl', '5s', `\uFEFF${KEY}`);
  t.regex(err, /key-file: \S+ starts with a byte-order mark/);
});
