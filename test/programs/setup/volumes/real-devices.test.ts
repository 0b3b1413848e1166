// The steps that write to a device or move a directory, on loop devices.
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { existsSync, mkdirSync, writeFileSync } from 'node:fs';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import { labelOf, usableBytes, volumeStateOf } from '@koi/lib/services/drbd-volume';
import type { Failure } from '@koi/lib/terminal/command-failure';
import anyTest from 'ava';
import { mountWithoutDrbd } from '../../../../services/setup/src/leaving/volume-release.ts';
import { fstabEntryFor } from '../../../../services/setup/src/volumes/fstab-entry.ts';
import { prepareMountPoint } from '../../../../services/setup/src/volumes/mount-point.ts';
import {
  fillFirst,
  formatFirst,
  labelStandby,
} from '../../../../services/setup/src/volumes/volume-creation.ts';
import { removeNote } from '../../../../services/setup/src/volumes/volume-note.ts';
import { HostDirectory } from '../host-directory.ts';
import { BYTES, LoopVolume, NEEDS } from './loop-volume.ts';

const test = skipIfMissing(anyTest.serial, ...NEEDS);

const META = 'drbdmeta --force 899 v08 $DEVICE internal';

test('the volume gets all that the directory has, and is never written again', async (t) => {
  const host = new LoopVolume(t).withFiles();
  const { volume, directory } = host.subject;
  const original = host.listing('app');
  await host.create();
  t.is(host.volumeListing(), original);
  t.is(host.listing('app.before-koi'), original);
  t.throws(() => writeFileSync(`${directory}/new`, ''), { code: 'EPERM' });
  t.is(host.shell(`${META} read-dev-uuid`).trim(), labelOf(volume));
  t.regex(host.shell(`${META} get-gi`), /^[89A-F]\w{15}(:0{16}){3}:1:1:0:0:0:0:0/);
  t.regex(
    host.shell('dumpe2fs -h $DEVICE'),
    new RegExp(`${volume}.*Block count: +${usableBytes(BYTES) / 4_096}\n`, 's'),
  );
  const digest = host.digest();
  await host.create();
  host.shell('chattr -i app; echo newer >app/db');
  await t.throwsAsync(host.create(), { message: /contains files again/ });
  await removeNote(host.subject);
  await t.throwsAsync(host.create(), { message: /not format it or copy/ });
  t.is(host.digest(), digest);
});

for (const count of [1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11])
  test(`no write is lost if the application runs after an interruption at change ${count}`, async (t) => {
    const host = new LoopVolume(t).withFiles();
    await t.throwsAsync(host.watched(() => host.create(), `[ $COUNT != ${count} ]`));
    const isInPlace = existsSync(`${host.subject.directory}/db`);
    if (isInPlace) host.shell('echo more >>app/db; rm app/db-wal');
    const wanted = host.listing(isInPlace ? 'app' : 'app.before-koi');
    await host.watched(() => host.create());
    t.is(host.state, 'live');
    t.is(host.volumeListing(), wanted);
    for (const word of ['create-md', 'mkfs.ext4', 'set-gi'])
      t.is(host.calls().filter((call) => call.includes(word)).length, 1, word);
  });

test('an empty directory gives its owner to the volume, and is not kept', async (t) => {
  const host = new LoopVolume(t);
  host.shell('mkdir -m 700 app; chown 33:34 app');
  const original = host.listing('app');
  await host.create();
  t.is(host.volumeListing(), original);
  t.is(host.shell('ls -d app*; stat -c %u:%a app'), 'app\n0:755\n');
  const missing = new LoopVolume(t);
  await missing.create();
  t.is(missing.state, 'live');
});

const DEVICES: Readonly<Record<string, readonly [string, RegExp]>> = {
  'a file system': ['mkfs.ext4 -q $DEVICE', /signature of ext4/],
  'a swap area': ['mkswap $DEVICE', /signature of swap/],
  'a partition table': [
    String.raw`printf '\125\252' | dd of=$DEVICE bs=1 seek=510`,
    /signature of dos/,
  ],
  'a volume of a removed service': [
    `${META} create-md; ${META} write-dev-uuid 1111111122224333; ${META} set-gi 8000000000000000:0:0:0:1:1;
      mkfs.ext4 -qF -E nodiscard -U 11111111-2222-4333-8444-555555555555 $DEVICE 16M`,
    /contains the data of koi's volume 11111111-/,
  ],
  'old metadata': [`${META} create-md`, /signature of drbd/],
  'the label of another volume': [
    `${META} create-md; ${META} write-dev-uuid 1234`,
    /signature of drbd/,
  ],
  'a mount': ['mkfs.ext4 -q $DEVICE; mkdir look; mount -o ro $DEVICE look', /is mounted at/],
  'no permission to write': ['blockdev --setro $DEVICE', /is read-only/],
};

for (const [title, [script, message]] of Object.entries(DEVICES))
  test(`a device with ${title} is refused`, async (t) => {
    const host = new LoopVolume(t).withFiles();
    host.shell(script);
    const digest = host.digest();
    await t.throwsAsync(host.create(), { message });
    await t.throwsAsync(labelStandby(host.subject, BYTES), { message });
    t.is(host.digest(), digest);
  });

test('a file, an open device and a small device are refused', async (t) => {
  const host = new LoopVolume(t);
  const { subject, folder } = host;
  await t.throwsAsync(formatFirst({ ...subject, device: `${folder}/image` }), {
    message: /not a block device/,
  });
  await t.throwsAsync(labelStandby(subject, BYTES + 512), { message: /less than/ });
  const user = spawn('sh', ['-c', `exec 3<${subject.device}; echo; read -r _`]);
  t.teardown(() => void user.kill());
  await once(user.stdout, 'data');
  await t.throwsAsync(formatFirst(subject), { message: /is open in sh/ });
  t.is(host.state, 'blank');
});

test('a device under a loop device is refused', async (t) => {
  const host = new LoopVolume(t);
  const upper = host.shell('ln -s $DEVICE alias; losetup --find --show --offset 1M alias').trim();
  try {
    await t.throwsAsync(host.create(), { message: new RegExp(`is in use by ${upper}`) });
    await t.throwsAsync(labelStandby(host.subject, BYTES), { message: /is in use by/ });
  } finally {
    host.shell(`losetup --detach ${upper}`);
  }
});

test('fstab names a device or a directory in any way that mount understands', (t) => {
  const host = new LoopVolume(t);
  const { device, directory } = host.subject;
  const label = randomUUID().slice(0, 8);
  const entryIn = (text: string) => {
    writeFileSync(`${host.folder}/fstab`, text);
    return fstabEntryFor(host.subject, `${host.folder}/fstab`);
  };
  host.shell(`mkfs.ext4 -q -L ${label} $DEVICE`);
  for (const source of [
    device,
    device.replace('/dev', '/dev/.'),
    `LABEL=${label}`,
    `LABEL="${label}"`,
  ])
    t.regex(entryIn(`${source} /srv/old ext4 defaults 0 2`) ?? '', /at \/srv\/old$/, source);
  t.is(entryIn(`/dev/gone ${directory}/ xfs defaults\n`), `/dev/gone at ${directory}/`);
  for (const text of ['', `# ${device} ${directory} ext4\n`, 'UUID=0-0 / ext4 defaults 0 1\n'])
    t.is(entryIn(text), undefined, text);
});

test("koi's advice erases a device whose size is not a multiple of 4 KiB", async (t) => {
  const host = new LoopVolume(t);
  const next = { ...host.subject, volume: randomUUID() };
  t.teardown(() => removeNote(next));
  host.shell(`truncate --size ${BYTES + 7 * 512} image; losetup --set-capacity $DEVICE`);
  await host.create();
  host.shell('wipefs --all $DEVICE');
  const refusal = await t.throwsAsync<Failure>(formatFirst(next), { message: /signature of drbd/ });
  host.shell(/`(wipefs .*)`/.exec(refusal.hints.join())?.[1] ?? 'false');
  await formatFirst(next);
  host.shell('wipefs --all $DEVICE');
  t.is(host.state, 'blank', 'metadata without data need no further command');
});

const DIRECTORIES: Readonly<Record<string, readonly [string, RegExp]>> = {
  'is a link': ['mv app real; ln -s real app', /symbolic link/],
  'has an earlier original': ['mkdir app.before-koi', /because that already exists/],
  'is empty next to an original': ['mv app app.before-koi', /may contain the application's files/],
  'is too large': ['head -c 60M /dev/zero >app/large', /too small/],
  'was mounted by hand': [
    'mkdir look; mount -t ext4 $DEVICE look; echo 1 >look/only; umount look',
    /was mounted at/,
  ],
};

for (const [title, [script, message]] of Object.entries(DIRECTORIES))
  test(`nothing is copied if the directory ${title}`, async (t) => {
    const host = new LoopVolume(t).withFiles();
    await formatFirst(host.subject);
    host.shell(script);
    const digest = host.digest();
    await t.throwsAsync(fillFirst(host.subject), { message });
    t.is(host.digest(), digest);
  });

test('a process, a mount or a write in the directory keeps the volume from going live', async (t) => {
  const host = new LoopVolume(t).withFiles();
  const other = new LoopVolume(t);
  const { directory } = host.subject;
  other.shell(`mkfs.ext4 -q $DEVICE; mount $DEVICE ${directory}/mail`);
  await t.throwsAsync(host.create(), { message: /contains the mount point/ });
  other.shell('umount $DEVICE');
  const user = spawn('sleep', ['60'], { cwd: directory });
  await t.throwsAsync(host.create(), { message: /in use by sleep \(PID/ });
  t.throws(() => prepareMountPoint(directory), { message: /in use by sleep/ });
  user.kill();
  await once(user, 'exit');
  const writing = host.watched(() => host.create(), '[ $NAME != cp ] || date +%N >app/db');
  await t.throwsAsync(writing, { message: /changed during the copy/ });
  t.is(host.state, 'formatted');
  host.shell('rm -r app/*');
  await t.throwsAsync(host.create(), { message: /keeps those of the earlier copy/ });
});

for (const count of [1, 2])
  test(`a standby gets its label after an interruption at change ${count}`, async (t) => {
    const host = new LoopVolume(t).withFiles();
    const { subject } = host;
    // The agent may attach the disk at any moment after it has its label, and then needs this directory.
    const state = volumeStateOf(subject.volume);
    mkdirSync(state, { recursive: true });
    await t.throwsAsync(host.watched(() => labelStandby(subject, BYTES), `[ $COUNT != ${count} ]`));
    await labelStandby(subject, BYTES);
    t.is(host.state, 'labelled');
    const digest = host.digest();
    await labelStandby(subject, BYTES);
    await t.throwsAsync(host.create(), { message: /not format it or copy/ });
    t.is(host.digest(), digest);
    t.true(existsSync(state));
    const original = host.listing('app');
    prepareMountPoint(subject.directory);
    prepareMountPoint(subject.directory);
    t.is(host.listing('app.before-koi'), original);
  });

for (const count of [1, 2])
  test(`a hand-back mounts the files without DRBD after an interruption at change ${count}`, async (t) => {
    const host = new LoopVolume(t).withFiles();
    const { subject, folder } = host;
    const release = (volume = subject.volume) =>
      mountWithoutDrbd({ ...subject, volume }, `${folder}/fstab`);
    await formatFirst(subject);
    await t.throwsAsync(release(), { message: /does not have a complete copy/ });
    await fillFirst(subject);
    const digest = host.digest();
    await t.throwsAsync(release(randomUUID()), { message: /does not have a complete copy/ });
    t.is(host.digest(), digest);
    await t.throwsAsync(host.watched(release, `[ $COUNT != ${count} ]`));
    await release();
    await release();
    t.is(host.listing('app'), host.listing('app.before-koi'));
    t.is(
      host.shell('cat fstab'),
      `UUID=${subject.volume} ${subject.directory} ext4 defaults 0 2\n`,
    );
    host.shell('umount app; e2fsck -fn $DEVICE; mount --fstab fstab --all; test -f app/db');
    t.is(host.shell('blkid -p -o value -s TYPE $DEVICE'), 'ext4\n');
  });

test('the hidden command takes the steps, and reports what they have done', (t) => {
  const { subject } = new LoopVolume(t).withFiles();
  const host = new HostDirectory(t);
  const step = (kind: string) => host.setup(['volume-step', JSON.stringify({ kind, ...subject })]);
  t.like(step('inspect'), { exit: 0, err: '' });
  t.like(JSON.parse(step('inspect').out), { device: { bytes: BYTES }, directory: { files: 5 } });
  t.like(step('format'), { exit: 0, err: '' });
  t.regex(step('fill').out, /stay in .*app.before-koi until you remove them/);
  t.like(JSON.parse(step('inspect').out), {
    device: { metadata: { hasData: true } },
    note: { stage: 'live' },
  });
});
