// Tests packaging/verify-gen.sh: it fails if gen/ has an additional or edited file.
import { spawnSync } from 'node:child_process';
import { appendFileSync, cpSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import test from 'ava';

const root = fileURLToPath(new URL('../../..', import.meta.url));

// `npm run check` shows that it accepts the generated files.
test('verify-gen.sh refuses additional and edited files', (t) => {
  const folder = mkdtempSync(join(tmpdir(), 'koi-gen-'));
  t.teardown(() => rmSync(folder, { recursive: true }));
  for (const part of ['proto', 'gen', 'packaging', 'buf.yaml', 'buf.gen.yaml']) {
    cpSync(join(root, part), join(folder, part), {
      recursive: true,
      filter: (file) => !file.includes('node_modules'),
    });
  }
  symlinkSync(join(root, 'node_modules'), join(folder, 'node_modules'));
  appendFileSync(join(folder, 'gen/src/koi/cluster/v1/event_pb.ts'), '// edited\n');
  writeFileSync(join(folder, 'gen/src/koi/stray.ts'), '');
  const { status, stdout, stderr } = spawnSync('sh', ['packaging/verify-gen.sh'], {
    cwd: folder,
    encoding: 'utf8',
    timeout: 120_000,
  });
  t.is(status, 1);
  t.is(stdout.match(/^[<>].*/gm)?.join(), '> // edited');
  t.is(stdout.match(/^Only in .*/gm)?.join(), 'Only in gen/src/koi: stray.ts');
  t.regex(stderr, /run `npm run gen` and commit the result/);
});
