// An observer of one host whose servers' answers are recorded or replayed. It works on copies of the host's files.
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import * as v from 'valibot';
import type { Invocation } from '../core/facts/invocation.ts';
import { ON_A, ON_B } from '../core/synchronous/snapshots.fixture.ts';
import type { Agent } from '../io/database.ts';
import type { Answers } from '../io/recorded-answers.fixture.ts';
import { MysqlObserver } from './observer.ts';
import type { Dialect } from './server/dialect.ts';
import type { Connect, Driver } from './server/driver.ts';
import { MysqlInstance } from './server/instance.ts';
import { settingsIn } from './server/settings.ts';
import { MariadbFlavor } from './steps/mariadb-flavor.ts';
import { MysqlFlavor } from './steps/mysql-flavor.ts';

/** What a scene has beside the answers of its servers. The primary is a. */
const Setup = v.object({
  members: v.array(v.object({ name: v.string(), address: v.string() })),
  epoch: v.number(),
  value: v.string(),
  role: v.string(),
  /** The files of the flags, by their names. */
  flags: v.record(v.string(), v.string()),
});

export type Setup = v.InferOutput<typeof Setup>;

/** Only a recorder has these. */
export interface RealHosts {
  setupOf(host: string): Setup;
  connectTo(host: string): Promise<Driver>;
}

export interface Observation {
  readonly dialect: Dialect;
  readonly host: 'a' | 'b';
  /** The host gets a directory of its name there. */
  readonly folder: string;
  readonly answers: Answers;
  readonly differs?: readonly string[];
  readonly real?: RealHosts;
}

const AGENT: Agent = {
  background() {
    throw new Error('an observer begins no job');
  },
  wake() {},
  askStatus() {},
  log() {},
};

async function driverFor(server: string, { answers, real }: Observation): Promise<Driver> {
  let driver: Driver | undefined;
  const id = await answers.to(server, 'connect', async () => {
    driver = await real?.connectTo(server);
    return driver?.id;
  });
  let last: Promise<unknown> = Promise.resolve();
  return {
    id: Number(id),
    query(text) {
      const ask = () =>
        answers.to(server, text, async () => {
          const result = await driver?.query(text);
          return Array.isArray(result) ? result : 'done';
        });
      // A connection runs one statement at a time.
      last = last.then(ask, ask);
      return last;
    },
    onEnd: (listener) => driver?.onEnd(listener),
    close: () => driver?.close(),
  };
}

function invocationOf(host: 'a' | 'b', { members, epoch, value }: Setup): Invocation {
  const address = members[0]?.address ?? '';
  const ofRole = host === 'a' ? ON_A : { ...ON_B, master: { name: 'a', address, epoch } };
  return { ...ofRole, members, epoch, value };
}

export async function observerOf(observation: Observation): Promise<MysqlObserver> {
  const { dialect, host, folder, answers, differs = [], real } = observation;
  const setup = v.parse(Setup, await answers.to(host, 'setup', async () => real?.setupOf(host)));
  const [data, run] = [join(folder, host, 'data'), join(folder, host, 'run')];
  for (const directory of [join(data, 'mysql'), run]) mkdirSync(directory, { recursive: true });
  writeFileSync(join(data, 'koi.role'), setup.role);
  writeFileSync(join(run, 'places'), `${data}\n${join(folder, host, 'socket')}\n`);
  for (const [name, text] of Object.entries(setup.flags)) writeFileSync(join(run, name), text);

  class ObservedInstance extends MysqlInstance {
    protected override readonly connect: Connect = (options) => {
      const peer = setup.members.find(({ address }) => address === options.host);
      return driverFor(peer?.name ?? host, observation);
    };

    override get process(): number {
      return 1;
    }
  }

  const settings = settingsIn({
    values: { synchronous: 'available', delay: 0, port: 3306, differs },
    password: 'unused',
  });
  const instance = new ObservedInstance(AGENT, dialect, run, invocationOf(host, setup), settings);
  const Flavor = dialect.name === 'MariaDB' ? MariadbFlavor : MysqlFlavor;
  return new MysqlObserver(new Flavor(instance));
}
