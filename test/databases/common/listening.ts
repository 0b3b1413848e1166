// What koi opens for a server that is configured for localhost. The same holds for each database.
import type { ExecutionContext } from 'ava';
import type { Host, ReplicatedTrial, ServerFiles } from '../../programs/agents/replicated-trial.ts';

const VIRTUAL_ADDRESS = '203.0.113.10';

/** Checks the addresses of a running standby, before and after its group gets a virtual address. */
export async function checkListening(
  t: ExecutionContext,
  trial: ReplicatedTrial<ServerFiles>,
  standby: Host,
  port: number,
): Promise<void> {
  const addresses = () => {
    const table = trial.network.run(standby, 'ss', '-Hltn', `sport = :${port}`);
    const all = [...table.matchAll(/ (\S+):\d+ /g)].map(([, address]) => address);
    return all.filter((address) => address !== '[::1]' && address !== '127.0.1.1').toSorted();
  };
  const usual = ['127.0.0.1', trial.network.addressOf(standby)];
  t.deepEqual(addresses(), usual);

  const withAddress = { KOI_CLIENT_ADDRESSES: VIRTUAL_ADDRESS };
  await trial.untilSeen('the server needs a restart', () => {
    trial.run(standby, 'status', withAddress);
    return /bind|listen/.test(trial.told(standby, 'pending') ?? '');
  });
  trial.run(standby, 'stop', withAddress);
  t.is(trial.run(standby, 'start', withAddress).code, 0);
  await trial.untilSeen('it listens again', () => addresses().length > usual.length);
  t.deepEqual(addresses(), [...usual, VIRTUAL_ADDRESS]);
}
