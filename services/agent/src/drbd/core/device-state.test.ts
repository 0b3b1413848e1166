// Tests the reading of DRBD's own texts. They are from Linux 6.1 and drbd-utils 9.22.
import test from 'ava';
import { deviceIn, generationIn, isPaired, versionIn } from './device-state.ts';

const PROC = `version: 8.4.11 (api:1/proto:86-101)
srcversion: 059B1B470318F053F5077D5
 0: cs:StandAlone ro:Primary/Unknown ds:UpToDate/Outdated   r----s
    ns:0 nr:0 dw:0 dr:0 al:8 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:262100
 1: cs:WFConnection ro:Primary/Unknown ds:UpToDate/DUnknown C s-----
    ns:112 nr:804 dw:916 dr:262270 al:12 bm:0 lo:0 pe:0 ua:0 ap:2 ep:1 wo:f oos:0
 2: cs:Unconfigured

10: cs:VerifyS ro:Secondary/Primary ds:UpToDate/UpToDate C r-----
    ns:0 nr:804 dw:916 dr:62270 al:12 bm:0 lo:0 pe:0 ua:0 ap:0 ep:1 wo:f oos:0
	[===>................] verified: 25.0% (196575/262100)K
`;

test('each minor has its own state', (t) => {
  t.is(versionIn(PROC), '8.4.11');
  t.like(deviceIn(PROC, 0), {
    peerDisk: 'Outdated',
    isFrozen: false,
    differingBytes: 262_100 * 1_024,
  });
  t.like(deviceIn(PROC, 1), { connection: 'WFConnection', role: 'Primary', isFrozen: true });
  t.like(deviceIn(PROC, 2), { connection: 'StandAlone', role: 'Secondary', disk: 'Diskless' });
  t.like(deviceIn(PROC, 10), { peerRole: 'Primary', compared: 0.25 });
  t.is(deviceIn(PROC, 3), undefined);
});

test('V1: disks in which a comparison has found a difference are not paired', (t) => {
  t.true(isPaired(deviceIn(PROC, 10)));
  t.false(isPaired(deviceIn(PROC.replace(/oos:0(?=\n\t)/, 'oos:4'), 10)));
});

test('a generation is the same on a primary, and V6: its flags show how the disk was left', (t) => {
  const uuids = '2EA8C6D291FE3ACF:1234567890ABCDE0:0000000000000000:0000000000000000';
  t.deepEqual(generationIn(`${uuids}:1:1:0:0:0:0:0\n`), {
    current: '2EA8C6D291FE3ACE',
    base: '1234567890ABCDE0',
    wasInUse: false,
    wasPrimary: false,
  });
  for (const flags of ['1:1:1:0', '1:1:0:1'])
    t.true(generationIn(`${uuids}:${flags}:0:0:0`).wasInUse);
  t.throws(() => generationIn('no valid meta data'), {
    message: /did not report a data generation/,
  });
});
