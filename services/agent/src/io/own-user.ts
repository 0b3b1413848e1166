// Gives up root (A1). The process starts as root only because the database's user may be unable to read koi's files.
import { userInfo } from 'node:os';

/** Settings of the C library that suit this process, but not the programs that it starts. */
const OWN_VARIABLES = /^MALLOC_/;

/**
 * Looks the user up, which can take long, takes its groups and HOME, and changes to the directory /. Returns the
 * function that gives up root. Until that is called, this process can still enter root's directories.
 */
export function prepareUser(name: string): () => void {
  const { initgroups } = process as { initgroups?: (user: string, group: string) => void };
  const { setgid, seteuid, setuid } = process;
  if (!initgroups || !setgid || !seteuid || !setuid)
    throw new Error('this system does not support switching users');
  initgroups(name, name);
  setgid(name);
  // Node can look up only the effective user.
  seteuid(name);
  const { uid, homedir } = userInfo();
  seteuid(0);
  // The user's programs cannot read the service's directory, nor root's home, where they would look for files.
  process.chdir('/');
  process.env['HOME'] = homedir;
  for (const variable of Object.keys(process.env)) {
    if (OWN_VARIABLES.test(variable)) delete process.env[variable];
  }
  return () => setuid(uid);
}
