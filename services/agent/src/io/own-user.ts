// Gives up root (A1). The process starts as root only because the database's user may be unable to read koi's files.
import { userInfo } from 'node:os';

/** Settings of the C library that suit this process, but not the programs that it starts. */
const OWN_VARIABLES = /^MALLOC_/;

export function becomeUser(name: string): void {
  const { initgroups } = process as { initgroups?: (user: string, group: string) => void };
  if (initgroups === undefined || process.setgid === undefined || process.setuid === undefined) {
    throw new Error('this system has no users');
  }
  initgroups(name, name);
  process.setgid(name);
  process.setuid(name);
  // Its programs cannot read the service's directory, nor root's home, where they would look for files.
  process.chdir('/');
  process.env['HOME'] = userInfo().homedir;
  for (const variable of Object.keys(process.env)) {
    if (OWN_VARIABLES.test(variable)) delete process.env[variable];
  }
}
