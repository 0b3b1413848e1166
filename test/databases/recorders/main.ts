// npm run record -- DATABASE: records the answers of real servers anew. See services/agent/src/io/README.md.
import { readdirSync } from 'node:fs';

const EXIT_USAGE = 64;

const names = readdirSync(import.meta.dirname).flatMap(
  (file) => /^(.+)-recorder\.ts$/.exec(file)?.[1] ?? [],
);
const [, , name = ''] = process.argv;
if (names.includes(name)) {
  await import(`./${name}-recorder.ts`);
} else {
  process.stderr.write(`usage: npm run record -- ${names.join('|')}\n`);
  process.exitCode = EXIT_USAGE;
}
