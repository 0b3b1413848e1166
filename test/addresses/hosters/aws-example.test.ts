// Tests the example for AWS with the real `aws`, and moto as a stand-in for the API.
import { existsSync } from 'node:fs';
import { join } from 'node:path';
import { missingProgram, skipIfMissing } from '@koi/lib/base/needs.fixture';
import anyTest from 'ava';
import { missingNetwork, TestNetwork } from '../../daemons/cluster/test-network.ts';
import { EXAMPLES, runOffline, startStandIn } from './offline-run.ts';

/** .ci/install installs it from conda-forge. */
const MOTO = '/var/cache/koi-test/hosters/bin/moto_server';

const test = skipIfMissing(
  anyTest.serial,
  missingNetwork(),
  missingProgram('aws', 'awscli'),
  missingProgram('curl'),
  existsSync(MOTO) ? undefined : `moto in ${MOTO}`,
);

const ADDRESS = '192.168.255.10';
const [PORT, MOTO_PORT] = ['8080', '8081'];
const ACCOUNT = {
  AWS_ENDPOINT_URL: `http://127.0.0.1:${PORT}`,
  AWS_DEFAULT_REGION: 'eu-central-1',
  AWS_ACCESS_KEY_ID: 'MADEUPWRITER',
  AWS_SECRET_ACCESS_KEY: 'made-up',
};

let network: TestNetwork;
let interfaces: readonly string[];
let tables: readonly string[];
/** A table without the route. */
let bareTable: string;

/** Calls moto without `aws`, which takes a second to start. Returns the first ID of this kind in the answer. */
function ec2(form: string, kind = ''): string {
  const scope = `MADEUP/20260101/${ACCOUNT.AWS_DEFAULT_REGION}/ec2/aws4_request`;
  const header = `Authorization: AWS4-HMAC-SHA256 Credential=${scope}`;
  const data = `Version=2016-11-15&Action=${form}`;
  const words = ['curl', '-fsS', '-H', header, '-d', data, ACCOUNT.AWS_ENDPOINT_URL];
  const { code, output, errors } = runOffline(network, 'host', words, {});
  if (code !== 0) throw new Error(`${form}: ${errors}`);
  return new RegExp(`>(${kind}-\\w+)<`).exec(output)?.[1] ?? '';
}

anyTest.before('start', async () => {
  network = await TestNetwork.open(['host']);
  network.run('host', 'ip', 'address', 'add', '10.0.0.10/32', 'dev', 'lo');
  const quietly = [
    'env',
    '-i',
    'AWS_EC2_METADATA_DISABLED=true',
    'sh',
    '-c',
    'exec "$@" 2>&1',
    'sh',
  ];
  network.start('host', ...quietly, MOTO, '-H', '127.0.0.1', '-p', MOTO_PORT).stdout?.resume();
  await startStandIn(network, 'host', 'aws-permissions.ts', PORT, MOTO_PORT);
  const vpc = ec2('CreateVpc&CidrBlock=10.0.0.0/16', 'vpc');
  const subnet = ec2(`CreateSubnet&VpcId=${vpc}&CidrBlock=10.0.0.0/24`, 'subnet');
  interfaces = ['10.0.0.10', '10.0.0.11'].map((ip) =>
    ec2(`CreateNetworkInterface&SubnetId=${subnet}&PrivateIpAddress=${ip}`, 'eni'),
  );
  [bareTable = '', ...tables] = [1, 2, 3].map(() => ec2(`CreateRouteTable&VpcId=${vpc}`, 'rtb'));
  const route = `DestinationCidrBlock=${ADDRESS}/32&NetworkInterfaceId=${interfaces[1]}`;
  for (const table of tables) ec2(`CreateRoute&RouteTableId=${table}&${route}`);
});
anyTest.after.always('remove', () => network?.close());

function run(host: string, action: string, changes: Readonly<Record<string, string>> = {}) {
  return runOffline(network, 'host', [join(EXAMPLES, 'aws-route'), action, ADDRESS], {
    ...ACCOUNT,
    KOI_NODE: host,
    ROUTE_TABLES: tables.join(' '),
    INTERFACES: `a=${interfaces[0]} b=${interfaces[1]}`,
    ...changes,
  });
}

test('check finds what a takeover would lack, and changes nothing', (t) => {
  t.regex(run('a', 'check').errors, /drops the packets .* --no-source-dest-check/);
  ec2(
    `ModifyNetworkInterfaceAttribute&NetworkInterfaceId=${interfaces[0]}&SourceDestCheck.Value=false`,
  );
  t.like(run('a', 'check'), { code: 0, errors: '' });
  for (const [host, changes, sentence] of [
    ['a', { AWS_ACCESS_KEY_ID: 'MADEUPREADER' }, /UnauthorizedOperation/],
    ['a', { ROUTE_TABLES: bareTable }, /has no route for 192\.168\.255\.10\/32/],
    ['b', {}, /has 10\.0\.0\.11, and this host has not/],
    ['c', {}, /INTERFACES does not name c/],
  ] as const) {
    const { code, errors } = run(host, 'check', changes);
    t.is(code, 1);
    t.regex(errors, sentence);
  }
  t.like(run('b', 'owner'), { code: 0, output: 'here' });
});

test('the address is here only if all tables say so, and a table that fails holds up no other', (t) => {
  t.like(run('a', 'take', { ROUTE_TABLES: `rtb-00000000 ${tables[0]}` }), { code: 1 });
  t.like(run('a', 'owner'), { code: 0, output: `${tables[1]}=${interfaces[1]}` });
  t.like(run('a', 'take'), { code: 0 });
  t.like(run('a', 'owner'), { code: 0, output: 'here' });
});

test('an API that does not answer is an error, and no owner', (t) => {
  const { code, output } = run('a', 'owner', { AWS_ENDPOINT_URL: 'http://127.0.0.1:8082' });
  t.not(code, 0);
  t.is(output, '');
});
