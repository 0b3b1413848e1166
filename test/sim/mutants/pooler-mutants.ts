// Mutants that break the rules with which PgBouncer's agent holds clients and lets them continue (M14).
import { agent, editorOf, type Mutant } from './mutant.ts';

const decisions = agent('pgbouncer/core/decisions.ts');
const address = agent('pgbouncer/core/primary-address.ts');
const report = editorOf('services/runner/src/core/service/service-report.ts');

const SWITCHOVER = 'pgbouncer-holds-clients-in-a-switchover';

export const POOLER_MUTANTS: readonly Mutant[] = [
  {
    name: 'PgBouncer sends its clients to a master that is not promoted yet',
    rule: 'M14',
    edits: [address(' || !masterPromoted.includes(service)', '')],
    story: SWITCHOVER,
    promise: 'no client is sent to a standby',
  },
  {
    name: 'a service whose promotion was interrupted is reported as promoted',
    rule: 'M14',
    edits: [report('state: shownState(service),', 'state: service.state,')],
    story: 'no-client-follows-an-interrupted-promotion',
    promise: 'no client is sent to a standby',
  },
  {
    name: 'PgBouncer does not wait for open transactions',
    rule: 'M14',
    edits: [decisions('open.length === 0 || !isPaused', 'true')],
    story: SWITCHOVER,
    promise: { mustHold: 'no client has had an error at the end' },
  },
  {
    name: 'PgBouncer holds its clients if the primary stays',
    rule: 'M14',
    edits: [decisions(' && !isPaused && !isNewEpoch', ' && !isNewEpoch')],
    story: 'pgbouncer-in-a-switchover-that-is-called-off',
    promise: { mustHold: 'the clients of r-b write to r-c at the end' },
  },
  {
    name: 'PgBouncer keeps clients that wait for a dead host',
    rule: 'M14',
    edits: [decisions('address: primary, stuck }', 'address: primary, stuck: [] }')],
    story: 'pgbouncer-after-a-power-cut',
    promise: { mustHold: 'the clients of r-a write to r-b at the end' },
  },
];
