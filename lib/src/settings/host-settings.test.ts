// Tests which names of hosts in a setting are errors, and which only get a warning.
import test from 'ava';
import { type ClusterHosts, type HostNeed, judgeHostName } from './host-settings.ts';

const CONFIG = {
  name: 'pg-2.a.test',
  electors: [{ name: 'pg-1.a.test', address: '192.0.2.1:42012', priority: 0 }],
};

const NEW = { names: ['pg-1.a.test', 'app.a.test'], hasRun: false };
const RUNNING = { ...NEW, hasRun: true };

const ROWS: Record<string, [string, HostNeed, ClusterHosts | undefined, RegExp]> = {
  'this host': ['pg-2.a.test', 'always', undefined, /^right$/],
  'a host without a vote': ['app.a.test', 'at-first', NEW, /^right$/],
  'a first host that was removed': ['pg-0.a.test', 'at-first', RUNNING, /^right$/],
  'a first host that was renamed': ['pg-1', 'at-first', RUNNING, /^right$/],
  'a short name': ['pg-1', 'at-first', NEW, /^errors .*: did you mean pg-1\.a\.test\?$/],
  'a short name without a daemon': ['pg-1', 'at-first', undefined, /^errors .* did you mean/],
  'a short name of a replica': ['app', 'later', RUNNING, /^errors .* mean app\.a\.test\?$/],
  'a longer name': ['pg-1.a.test.org', 'later', NEW, /^errors .* mean pg-1\.a\.test\?$/],
  capitals: ['PG-1.a.test', 'later', NEW, /^errors .* mean pg-1\.a\.test\?$/],
  'an address': ['192.0.2.1', 'later', NEW, /^errors .* mean pg-1\.a\.test\?$/],
  'a typo': ['pg1.a.test', 'at-first', NEW, /^errors .* mean pg-1\.a\.test\?$/],
  'a list without brackets': ['d,e', 'later', undefined, /^errors .* a list as \[a, b\]$/],
  'a removed host that is always needed': ['x', 'always', RUNNING, /^errors .*add the host first$/],
  'a replica that is not added yet': ['pg-3.a.test', 'later', RUNNING, /^warnings /],
  'an unknown name without a daemon': ['x', 'at-first', undefined, /^warnings koi\.yaml lists no/],
};

for (const [title, [name, need, cluster, expected]] of Object.entries(ROWS)) {
  test(`the name of a host in a setting: ${title}`, (t) => {
    const finding = judgeHostName(name, need, CONFIG, cluster);
    t.regex(finding ? `${finding.kind} ${finding.text}` : 'right', expected);
  });
}
