// Tests each condition under which `promote --accept-loss` without a host waits, or needs no loss (D11).
import type { ServiceReport } from '@koi/lib/protocol/report';
import test from 'ava';
import type { Charter } from '../facts/charter.ts';
import { chooseSurvivor, type LossChoice } from './best-survivor.ts';
import { having, sealedAt, setOf, situation, type Told } from './rule-input.fixture.ts';

/** The service of a host that has answered the request to seal without a position. */
function unsealed(part: Partial<ServiceReport> = {}): Told {
  return having({ ...sealedAt(''), data: '4.1', ...part });
}

const { data: _, ...EMPTY } = sealedAt('');
const FAILED = [{ name: 'disk', result: 'failed', text: 'it is full' }] as const;
const REPLICA = having(sealedAt('4.9', { readReplica: 'serving' }));

/** r has sealed, and the only member x is lost. */
const ROWS: readonly (readonly [string, LossChoice['kind'], Told, Partial<Charter>?])[] = [
  ['has reported all that it can', 'chosen', unsealed()],
  ['is still starting', 'not-yet', unsealed({ state: 'starting' })],
  ['has not answered the request to seal', 'not-yet', having(sealedAt('4.1', { sealed: 0 }))],
  ['has no data', 'chosen', having(EMPTY)],
  ['reports no data, and fails a check', 'not-yet', having({ ...EMPTY, checks: FAILED })],
  ['is the only member, but a read replica', 'chosen', REPLICA, { inSync: [setOf(['s'])] }],
  ['is wanted as master, and is no member', 'chosen', unsealed(), { target: 's' }],
  [
    'is wanted as master, and is the only member',
    'needless',
    unsealed(),
    { target: 's', inSync: [setOf(['s'])] },
  ],
];

for (const [title, kind, s, charter] of ROWS) {
  test(`D11: the answer is ${kind} if another host ${title}`, (t) => {
    const hosts = { r: having(sealedAt('4.5')), s };
    t.is(
      chooseSurvivor(situation(hosts, { epoch: 4, inSync: [setOf(['x'])], ...charter })).kind,
      kind,
    );
  });
}
