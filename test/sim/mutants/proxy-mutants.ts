// Mutants that break the announcement of a switchover to proxies (M14).
import { editorOf, type Mutant } from './mutant.ts';

const permission = editorOf('services/runner/src/core/service/permission.ts');
const switchover = editorOf('services/runner/src/core/service/proxies.ts');
const transitions = editorOf('services/runner/src/core/service/script-transitions.ts');
const announcement = editorOf('services/elector/src/core/mastership/announcement.ts');

export const PROXY_MUTANTS: readonly Mutant[] = [
  {
    name: 'a master does not wait for the proxies',
    rule: 'M14',
    edits: [permission(' || orders.announces) return', ') return')],
    story: 'a-master-waits-for-a-slow-proxy',
    promise: { mustHold: 'r-c never runs demote' },
  },
  {
    name: 'a master waits for a proxy that is not heard',
    rule: 'M14',
    edits: [announcement('roster.heard(host, now) && host.report.', 'host.report?.')],
    story: 'a-proxy-dies-in-a-switchover',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'a master that waits for proxies does not check its services',
    rule: 'M14',
    edits: [permission(' && !announces', '')],
    story: 'the-master-fails-while-proxies-prepare',
    promise: { mustHold: 'r-b is master at the end' },
  },
  {
    name: 'a promotion waits for before-switchover',
    rule: 'M14',
    edits: [
      switchover("'the master is no longer waiting for it'", 'undefined'),
      permission("case 'before-switchover':", "case 'before-switchover': return undefined;"),
    ],
    story: 'the-master-dies-while-proxies-prepare',
    promise: { mustHold: 'the gap is at most 2950 ms' },
  },
  {
    name: 'a rolling restart stops proxies',
    rule: 'M14',
    edits: [switchover("stopCause === 'restart'", 'false')],
    story: 'a-restart-leaves-proxies-running',
    promise: { mustHold: 'r-a runs stop once' },
  },
  {
    name: 'a proxy that was started again is not told of the master',
    rule: 'M14',
    edits: [transitions('    service.knownNews = undefined;\n', '')],
    story: 'a-proxy-is-started-again',
    promise: { mustHold: 'r-a runs master-promoted twice' },
  },
];
