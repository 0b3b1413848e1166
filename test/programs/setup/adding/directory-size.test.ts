// Tests the size by which `add-service` decides whether a standby has room for the data.
import { join } from 'node:path';
import test from 'ava';
import { sizesOf } from '../../../../services/agent/src/io/found-data.ts';
import { HostDirectory } from '../host-directory.ts';

test('a directory that cannot be measured does not count as empty, and a missing one does', async (t) => {
  const host = new HostDirectory(t);
  t.true((await sizesOf(host.folder)).bytes > 0);
  t.is((await sizesOf(join(host.folder, 'missing'))).bytes, 0);
  host.write('bin', { du: '#!/bin/sh\necho "du: memory exhausted" >&2; exit 1\n' });
  const { PATH } = process.env;
  t.teardown(() => void Object.assign(process.env, { PATH }));
  process.env['PATH'] = `${host.folder}/bin:${PATH}`;
  await t.throwsAsync(sizesOf(host.folder), { message: /cannot measure .*: du: memory exhausted/ });
});
