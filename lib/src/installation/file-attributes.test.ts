// Lets the real tar read the ACLs and capabilities of real files.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import test, { type ExecutionContext } from 'ava';
import { missingProgram, missingRoot, skipIfMissing } from '../base/needs.fixture.ts';
import { attributesAt } from './file-attributes.ts';
import { decodeManifest } from './manifest.ts';
import { surveyInstallation } from './survey.ts';

const withAttributes = skipIfMissing(
  test.serial,
  missingRoot() ?? missingProgram('setfacl', 'acl') ?? missingProgram('setfattr', 'attr'),
);

/** cap_net_bind_service=ep, as the kernel stores it. */
const CAPABILITY = '0100000200040000000000000000000000000000';

function tree(t: ExecutionContext, lines: string) {
  const top = mkdtempSync(join(tmpdir(), 'koi-attributes-'));
  t.teardown(() => rmSync(top, { recursive: true }));
  const run = (more: string) => execFileSync('bash', ['-ec', more], { cwd: top, stdio: 'pipe' });
  run(lines);
  return { top, run };
}

function replaceTar(t: ExecutionContext, directory: string, script: string): void {
  const { PATH } = process.env;
  writeFileSync(join(directory, 'tar'), `#!/bin/sh\nPATH='${PATH}'\n${script}\n`, { mode: 0o755 });
  process.env['PATH'] = `${directory}:${PATH}`;
  t.teardown(() => {
    process.env['PATH'] = PATH;
  });
}

withAttributes('K6: ACLs are read by name, and no attribute counts but capabilities', (t) => {
  const { top } = tree(
    t,
    String.raw`mkdir folder; touch -- noted $'-a "\\n\n\xe9'; truncate -s 1G server; ln server twin
    setfacl -m u:nobody:rw,u:root:r,u:daemon:r,m:r ./-a*; setfacl -m d:g:daemon:r folder
    setfattr -n user.note -v x noted; setfattr -n security.capability -v 0x${CAPABILITY} server`,
  );
  const names = ['-a "\\n\n\xe9', 'folder', 'noted', 'server', 'twin', 'gone'];
  const found = attributesAt(names.map((name) => `${top}/${name}`));
  const [odd, folder, ...others] = names.map((name) => found.get(`${top}/${name}`));
  t.regex(odd ?? '', /,user:daemon:r--,user:nobody:rw-,user:root:r--$/);
  t.regex(folder ?? '', /default:group:daemon:r--/);
  t.deepEqual(others, ['', CAPABILITY, CAPABILITY, undefined]);
});

withAttributes('K6: a survey reads the ACLs only of files whose status has changed', async (t) => {
  const { top, run } = tree(t, 'mkdir app; touch app/{1,2}; setfacl -m u:nobody:r app/1');
  const scope = { packages: [], paths: [`${top}/app`], skipped: [] };
  await sleep(2_100);
  const first = surveyInstallation(scope);
  replaceTar(t, top, `tee -a ${top}/asked | tar "$@"`);
  t.is(surveyInstallation(scope, first), first);
  run('setfacl -m u:nobody:r app/2');
  const { entries } = decodeManifest(surveyInstallation(scope, first).manifest);
  const [folder, one, two] = entries.map(({ attributes }) => attributes);
  t.is(readFileSync(`${top}/asked`, 'utf8'), `${top}/app/2\0`);
  t.is(folder, '');
  t.truthy(one);
  t.is(two, one);
  // A number in an ACL may have got a name.
  surveyInstallation(scope, { ...first, accounts: 'earlier' });
  t.regex(readFileSync(`${top}/asked`, 'utf8'), /app\/1/);
});

test.serial('K6: a failure of tar is reported, unlike a file system without attributes', (t) => {
  const { top } = tree(t, ':');
  replaceTar(t, top, `cat >/dev/null; cat ${top}/complaint >&2`);
  const complain = (text: string) =>
    writeFileSync(`${top}/complaint`, `tar: "/app": Warning: Cannot llistxattrat: ${text}\n`);
  complain('Operation not supported');
  t.notThrows(() => attributesAt(['/app']));
  complain('Input/output error');
  t.throws(() => attributesAt(['/app']), { message: /ACLs.*\/app.*Input\/output error/ });
});
