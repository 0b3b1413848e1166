// Plays random accidents while an application writes files on the master. KOI_ACCIDENTS sets their number.
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { skipIfMissing } from '@koi/lib/base/needs.fixture';
import test from 'ava';
import fc from 'fast-check';
import { SEED } from '../../suite/seed.ts';
import { DIRECTORY, FilesCluster, missingForFiles } from './files-cluster.ts';

const here = skipIfMissing(test.serial, missingForFiles());
const COUNT = Number(process.env['KOI_ACCIDENTS'] ?? 12);
let files: FilesCluster;

/** Each upload contains its name, and is confirmed in a list outside of the hosts. The last one comes at the stop. */
const WRITER = `#!/bin/bash
upload() {
  name=$((RANDOM % 20))/$EPOCHREALTIME
  mkdir -p "${DIRECTORY}/\${name%/*}" && echo "$name" >"${DIRECTORY}/$name" && echo "$name" >>"$1"
}
trap 'ended=yes' TERM
until [ -n "$ended" ]; do
  upload "$1"
  scratch="${DIRECTORY}/scratch-$((RANDOM % 4))"
  if ((RANDOM % 3)); then echo "$name" >"$scratch"; else rm -f "$scratch"; fi
  sleep 0.2
done
upload "$1"`;

interface Accident {
  /** The last files may end up aside. */
  readonly isFailure?: true;
  strike(master: string, standby: string): Promise<unknown> | unknown;
}

const host = (name: string) => files.cluster.host(name);
const untilReplaced = (old: string) =>
  files.cluster.until(`${old} is replaced`, ({ master }) => master !== '' && master !== old);

async function killAll(name: string, command: RegExp): Promise<void> {
  await files.cluster.untilTrue(`${command} runs on ${name}`, () => {
    const ids = files.processesOf(name, command).join(' ');
    return ids !== '' && files.type(name, `if kill -KILL ${ids}; then echo killed; fi`) !== '';
  });
}

const ACCIDENTS: Readonly<Record<string, Accident>> = {
  'a switchover': { strike: (_, standby) => files.switchTo(standby) },
  "the master's shutdown": {
    async strike(master) {
      await host(master).stop('runner');
      await untilReplaced(master);
    },
  },
  "a standby's shutdown": { strike: (_, standby) => host(standby).stop('runner') },
  "a standby's death": { strike: (_, standby) => host(standby).kill() },
  "the death of the master's agent": { strike: (master) => killAll(master, /koi-agent/) },
  "the death of a standby's agent": { strike: (_, standby) => killAll(standby, /koi-agent/) },
  "the death of a standby's rsync": { strike: (_, standby) => killAll(standby, /^rsync/) },
  'an emptied standby': { strike: (_, standby) => files.type(standby, 'rm -rf ./* || :') },
  'a replaced directory on a standby': {
    strike: (_, standby) => files.type(standby, 'mv "$D" "$(mktemp -d -p /srv)"; mkdir -p "$D"'),
  },
  "the master's death": {
    isFailure: true,
    strike(master) {
      host(master).kill();
      return untilReplaced(master);
    },
  },
  "the master's cut cable": {
    isFailure: true,
    async strike(master) {
      files.network.dropBetween(master, files.cluster.others(master)[0] ?? '');
      files.network.dropBetween(master, files.cluster.others(master)[1] ?? '');
      await untilReplaced(master);
      files.network.passAll();
    },
  },
  'the death of all hosts': {
    isFailure: true,
    strike: () => files.holders.map((name) => host(name).kill()),
  },
};

const listOf = (services: string) => join(services, '../../confirmed');
const setAside = new Set<string>();

function confirmed(): readonly string[] {
  const list = listOf(files.cluster.servicesOf('a'));
  return existsSync(list) ? readFileSync(list, 'utf8').split('\n').slice(0, -1) : [];
}

function lackedOn(name: string, uploads: readonly string[]): readonly string[] {
  return uploads.filter((upload) => {
    const path = files.pathOn(name, `${DIRECTORY}/${upload}`);
    return (
      !setAside.has(upload) && !(existsSync(path) && readFileSync(path, 'utf8') === `${upload}\n`)
    );
  });
}

function addWriter(_: string, services: string): void {
  const service = join(services, '70-writer');
  mkdirSync(service);
  writeFileSync(join(service, 'writer'), WRITER, { mode: 0o755 });
  const settings = `agent: command\ncommand: [${service}/writer, ${listOf(services)}]\n`;
  writeFileSync(join(service, 'koi-service.yaml'), settings);
}

here('an application writes', async (t) => {
  files = await FilesCluster.start({ holders: ['a', 'b', 'c'], addServices: addWriter });
  await t.notThrowsAsync(
    files.cluster.untilTrue('there are uploads', () => confirmed().length > 10),
  );
});

test.after.always(() => files?.close());

const all = Object.entries(ACCIDENTS);
const rounds = fc.sample(fc.shuffledSubarray(all, { minLength: all.length }), {
  seed: SEED,
  numRuns: COUNT,
});
const draws = fc.sample(fc.noBias(fc.nat(2_000)), { seed: SEED, numRuns: COUNT });

for (const [index, [title, { strike, isFailure }]] of rounds.flat().slice(0, COUNT).entries()) {
  here(`${index + 1}: ${title} destroys no upload`, async (t) => {
    const draw = draws[index] ?? 0;
    const before = await files.untilReady();
    await sleep(draw);
    await strike(before.master, files.cluster.others(before.master)[draw % 2] ?? '');
    await sleep(2_000);
    for (const name of files.holders) host(name).start();
    const { master } = await files.untilReady();
    const count = confirmed().length;
    await files.cluster.untilTrue('the application writes', () => confirmed().length > count);
    const uploads = confirmed();
    const missed = lackedOn(master, uploads);
    if (!isFailure) t.deepEqual(missed, []);
    await files.cluster.untilTrue(`${missed} are aside, and all hosts have the rest`, () => {
      const aside = files.holders.flatMap((name) => files.asideOf(name));
      for (const name of missed) if (aside.includes(`${name}:${name}`)) setAside.add(name);
      return files.holders.every((name) => lackedOn(name, uploads).length === 0);
    });
    t.log(`${uploads.length} uploads, ${missed.length} set aside`);
    t.deepEqual(files.cluster.faults(), []);
  });
}
