// What koi opens for a server that is configured for localhost. The same holds for each database.
import type { ExecutionContext } from 'ava';
import type { Host, ReplicatedTrial, ServerFiles } from '../../programs/agents/replicated-trial.ts';

const VIRTUAL_ADDRESS = '203.0.113.10';

/** Returns the addresses at which a host listens on a port, except loopback addresses that not every machine has. */
function addressesOn(trial: ReplicatedTrial<ServerFiles>, host: Host, port: number) {
  const table = trial.network.run(host, 'ss', '-Hltn', `sport = :${port}`);
  const all = [...table.matchAll(/ (\S+):\d+ /g)].map(([, address]) => address);
  return all.filter((address) => address !== '[::1]' && address !== '127.0.1.1').toSorted();
}

/**
 * Checks the addresses of a running standby: before and after its group gets a virtual address, and when that becomes
 * an application's.
 */
export async function checkListening(
  t: ExecutionContext,
  trial: ReplicatedTrial<ServerFiles>,
  standby: Host,
  port: number,
): Promise<void> {
  const addresses = () => addressesOn(trial, standby, port);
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

  const ofSite = { KOI_GROUP_ADDRESSES: VIRTUAL_ADDRESS };
  await trial.untilSeen('koi warns that the address is still open', () => {
    trial.run(standby, 'status', ofSite);
    return /stays-private warning .*203\.0\.113\.10/.test(trial.told(standby, 'health') ?? '');
  });
  trial.run(standby, 'stop', ofSite);
  t.is(trial.run(standby, 'start', ofSite).code, 0);
  await trial.untilSeen('it listens again', () => addresses().length >= usual.length);
  t.deepEqual(addresses(), usual);
}

/**
 * Checks that a standby starts if its configuration names its own address in another way, or has a name that cannot be
 * resolved. `bindTo` configures it for that entry, next to loopback.
 */
export async function checkBoundNames(
  t: ExecutionContext,
  trial: ReplicatedTrial<ServerFiles>,
  standby: Host,
  port: number,
  bindTo: (entry: string) => void,
): Promise<void> {
  const own = trial.network.addressOf(standby);
  // This is no IP address to koi, and the resolver turns it into one without a name server.
  const name = `0x${Buffer.from(own.split('.').map(Number)).toString('hex')}`;
  for (const entry of [name, 'db.invalid']) {
    trial.run(standby, 'stop');
    bindTo(entry);
    const { code, said } = trial.run(standby, 'start');
    t.is(code, 0, said);
    await trial.untilSeen('it listens', () => addressesOn(trial, standby, port).length >= 2);
    t.deepEqual(addressesOn(trial, standby, port), ['127.0.0.1', own]);
    t.is(/db\.invalid .* cannot be resolved/.test(said), entry !== name, said);
  }
}
