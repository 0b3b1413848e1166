// A thread that runs the trials of one mutant after the other. For each mutant it loads only the changed files again,
// and those that import them. All other modules stay loaded and optimized, which saves most of the time.
import { readFileSync } from 'node:fs';
import { registerHooks, stripTypeScriptTypes } from 'node:module';
import { parentPort } from 'node:worker_threads';
import type { TrialOrder } from './mutant.ts';
import { ROOT, type Sources } from './mutant-sources.ts';

type Trial = typeof import('./mutant-trial.ts');

const TRIAL = new URL('./mutant-trial.ts', import.meta.url).href;

/** For each unchanged module, the modules that import it. All are URLs. */
const importers = new Map<string, Set<string>>();

/** The JavaScript of each source text. */
const stripped = new Map<string, string>();

/** The present mutant. Its number in the query of a URL makes Node load that module again. */
let mutant = { number: 0, sources: new Map<string, string>(), reloaded: new Set<string>() };

registerHooks({
  resolve(specifier, context, next) {
    const found = next(specifier, context);
    if (mutant.number === 0 && context.parentURL !== undefined) {
      importers.set(found.url, (importers.get(found.url) ?? new Set()).add(context.parentURL));
    }
    if (!mutant.reloaded.has(found.url)) return found;
    return { ...found, url: `${found.url}?mutant=${mutant.number}` };
  },
  load(url, context, next) {
    const [file = url, number] = url.split('?mutant=');
    if (number === undefined) return next(url, context);
    const text = mutant.sources.get(file) ?? readFileSync(new URL(file), 'utf8');
    const source = stripped.get(text) ?? stripTypeScriptTypes(text);
    stripped.set(text, source);
    return { format: 'module', source, shortCircuit: true };
  },
});

const unchanged: Trial = await import(TRIAL);

function loadMutant(changed: Sources): Promise<Trial> {
  const sources = new Map([...changed].map(([file, text]) => [new URL(file, ROOT).href, text]));
  const reloaded = new Set(sources.keys());
  // The loop also visits the elements that it adds.
  for (const url of reloaded) {
    for (const importer of importers.get(url) ?? []) reloaded.add(importer);
  }
  mutant = { number: mutant.number + 1, sources, reloaded };
  return import(TRIAL);
}

// An exception ends this thread, and the parent reports it.
parentPort?.on('message', async (order: TrialOrder) => {
  const trial = order.sources.size === 0 ? unchanged : await loadMutant(order.sources);
  parentPort?.postMessage(trial.tryOut(order.story));
});
