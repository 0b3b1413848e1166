// Starts electors that serve the admin API over real sockets. Instead of a core, the test decides who leads,
// which events are committed and how commands end.

import { AdminService } from '@koi/gen/koi/admin/v1/admin_service_pb';
import { type ChangeSignal, createChangeSignal } from '@koi/lib/base/change-signal';
import { openChannel, openClient } from '@koi/lib/rpc/channel.fixture';
import { grpcDefinition } from '@koi/lib/rpc/rpc-definition';
import { createServer, listen } from '@koi/lib/server/server';
import type { ExecutionContext } from 'ava';
import type { Client } from 'nice-grpc';
import type { Decision } from '../../core/facts/charter.ts';
import type { Input } from '../../core/facts/input.ts';
import type { ClusterView, ExplainRefusal, ExplainView } from '../../core/facts/view.ts';
import type { ClusterSnapshot } from '../../core/views/view-source.ts';
import { clock, WAIT_MAX } from '../elector-io.fixture.ts';
import { createAdminService } from './admin-service.ts';
import { createOpenOrders, type OpenOrders } from './open-orders.ts';
import { createRelay } from './relay.ts';

const adminDefinition = grpcDefinition(AdminService);

/** Electors a and b are heard, c is not. */
export const electors = ['a', 'b', 'c'].map((name) => ({
  name,
  address: '127.0.0.1:1',
  priority: 1,
  role: 'follower' as const,
  heard: name !== 'c',
  charter: true,
  problem: '',
  standstill: undefined,
}));

export const emptyView: ClusterView = {
  revision: 1,
  term: 1,
  leader: undefined,
  master: undefined,
  epoch: 0,
  maintenance: false,
  manual: false,
  target: undefined,
  electors,
  runners: [],
  waiting: '',
  waitingFor: undefined,
  reasons: [],
  blocked: [],
  replicated: [],
  failures: [],
  decisions: [],
};

/** The state that a test gives to an elector. */
export interface StageState {
  leader: string | undefined;
  view: ClusterView;
  /** The committed events. Undefined if this elector does not lead, or has committed nothing yet. */
  events: readonly Decision[] | undefined;
  explained: ExplainView | ExplainRefusal;
  /** The state from which forecasts start. Undefined if this elector does not lead. */
  present: ClusterSnapshot | undefined;
}

export interface StagedElector {
  readonly state: StageState;
  readonly book: OpenOrders;
  readonly changes: ChangeSignal;
  readonly client: Client<typeof adminDefinition>;
  /** Ends its listener, as if the process had died. */
  die(): Promise<void>;
}

/** An event of the timeline. */
export function eventOf(number: number, part: Partial<Decision> = {}): Decision {
  return {
    number,
    kind: 'decision',
    at: 1_000 * number,
    term: 1,
    epoch: 1,
    subject: 'a',
    rule: 'leader',
    text: `event ${number}`,
    rejected: [],
    ...part,
  };
}

/** Starts one elector. `react` answers its commands in place of the core. */
export async function serveAdmin(
  t: ExecutionContext,
  name: string,
  addresses: Map<string, string>,
  react: (input: Input) => void = () => {},
): Promise<StagedElector> {
  const state: StageState = {
    leader: undefined,
    view: emptyView,
    events: undefined,
    explained: { kind: 'refused', reason: 'EPOCH_UNKNOWN', text: 'nothing is remembered' },
    present: undefined,
  };
  const book = createOpenOrders((input) => react(input));
  const times = {
    connect: WAIT_MAX,
    order: WAIT_MAX,
    read: WAIT_MAX,
    explain: WAIT_MAX,
    test: WAIT_MAX,
  };
  const relay = createRelay({ name, addressOf: (elector) => addresses.get(elector), times });
  const changes = createChangeSignal();
  const server = createServer();
  const service = createAdminService({
    self: { cluster: 'shop', name },
    book,
    relay,
    electors: electors.map((elector) => elector.name),
    changes,
    clock,
    core: {
      get leader() {
        return state.leader;
      },
      get events() {
        return state.events;
      },
      cluster: () => state.view,
      explain: () => state.explained,
      present: () => state.present,
    },
  });
  server.add(AdminService, service);
  const listener = await listen(server, '127.0.0.1:0');
  addresses.set(name, listener.address);
  const channel = openChannel(listener.address, { connectTimeout: WAIT_MAX });
  t.teardown(async () => {
    channel.close();
    await listener.stop(0);
  });
  const client = openClient(adminDefinition, channel);
  return { state, book, changes, client, die: () => listener.destroy() };
}
