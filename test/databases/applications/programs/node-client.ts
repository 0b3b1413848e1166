// Runs statements with one of Node's database clients. ../client-process.ts describes the input and output.
import { createInterface } from 'node:readline';
import { runInThisContext } from 'node:vm';
import { Redis } from 'ioredis';
import { createConnection } from 'mysql2/promise';
import { Client } from 'pg';

interface Connection {
  run(statement: string): Promise<unknown>;
  /** Absent if the client connects again by itself. */
  discard?(): void;
}

const [, , driver] = process.argv;
const connections = new Map<string, Connection>();
const LOGIN = { user: 'shop', database: 'shop' };

/** The next statement fails as well, and reports the error. */
const ignore = (): void => {};

async function connect([host = '', port, ...settings]: readonly string[]): Promise<Connection> {
  const [own, ofQuery] = settings.map((text): object => runInThisContext(`(${text})`));
  const options = { host, port: Number(port), ...own };
  if (driver === 'ioredis') {
    const redis = new Redis({ ...options, password: 'secret' }).on('error', ignore);
    return {
      run(statement) {
        const [command = '', ...words] = statement.split(' ');
        return redis.call(command, ...words);
      },
    };
  }
  if (driver === 'mysql2') {
    const mysql = await createConnection({ ...options, ...LOGIN });
    mysql.on('error', ignore);
    return { run: (sql) => mysql.query({ sql, ...ofQuery }), discard: () => mysql.destroy() };
  }
  const client = new Client({ ...options, ...LOGIN }).on('error', ignore);
  await client.connect();
  return { run: (text) => client.query(text), discard: () => client.end(ignore) };
}

async function run(name: string, statement: string, target: readonly string[]): Promise<string> {
  let connection = connections.get(name);
  try {
    connection ??= await connect(target);
    connections.set(name, connection);
    await connection.run(statement);
    return 'ok';
  } catch (error) {
    if (connection?.discard !== undefined) {
      connection.discard();
      connections.delete(name);
    }
    return String(error).replaceAll(/\s+/g, ' ');
  }
}

createInterface({ input: process.stdin })
  .on('line', async (line) => {
    const [name = '', statement = '', ...target] = line.split('\t');
    process.stdout.write(`${name}\t${await run(name, statement, target)}\n`);
  })
  .on('close', () => process.exit());
