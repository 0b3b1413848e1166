// The style rule for imports between packages (docs/STYLE.md): everything may use gen and lib, cores are pure,
// the daemons are independent, and tests may use everything. It only reads import lines.
import { dirname, posix } from 'node:path';
import { blankedCode, type Finding, isTypeScript, type SourceFile } from './source-text.ts';

/** One import, with its module and line number. */
export interface ImportLine {
  readonly specifier: string;
  readonly line: number;
}

const importing = /(?:^|[\s;}])(?:from|import)\s*\(?\s*(['"])/g;

/** Finds all imported modules of a text, including imports for side effects and `import()`. */
export function importsOf(text: string): readonly ImportLine[] {
  const found: ImportLine[] = [];
  // The blanked code distinguishes imports from comments; the original text has the module's name.
  const code = blankedCode(text);
  for (const match of text.matchAll(importing)) {
    const quote = match[1] ?? "'";
    const keyword = match.index + match[0].search(/from|import/);
    if (code.charAt(keyword) === ' ') continue;
    const start = match.index + match[0].length;
    const specifier = text.slice(start, text.indexOf(quote, start));
    found.push({ specifier, line: text.slice(0, keyword).split('\n').length });
  }
  return found;
}

/** The path of a relative import from the top of the project. */
export function resolveImport(path: string, specifier: string): string {
  return posix.normalize(posix.join(dirname(path), specifier));
}

/** The file of an import from the top of the project. The name of an external package is not changed. */
export function importedPath(path: string, specifier: string): string {
  if (specifier.startsWith('.')) return resolveImport(path, specifier);
  return specifier.replace(/^@koi\/(gen|lib)\/(.*)$/, '$1/src/$2.ts');
}

/** The place of a file, as this rule distinguishes it. */
interface Place {
  readonly kind: 'gen' | 'lib' | 'core' | 'service' | 'admin-cli' | 'free';
  /** The directory that relative imports must not leave. */
  readonly home: string;
}

const corePath = /^(services\/(?:elector|runner)\/src\/core)\//;
const servicePath = /^(services\/(elector|runner|admin-cli))\//;

function placeOf(path: string): Place {
  const besideTests = /\.(test|fixture)\.ts$/.test(path);
  const core = corePath.exec(path)?.[1];
  const service = servicePath.exec(path);
  if (core !== undefined && !besideTests) return { kind: 'core', home: core };
  if (service?.[1] !== undefined) {
    return { kind: service[2] === 'admin-cli' ? 'admin-cli' : 'service', home: service[1] };
  }
  if (path.startsWith('lib/')) return { kind: 'lib', home: 'lib' };
  if (path.startsWith('gen/')) return { kind: 'gen', home: 'gen' };
  return { kind: 'free', home: '' };
}

/** The directory in which lib translates the messages between the daemons. */
const translating = 'lib/src/protocol/';

/** The files of lib that are as pure as a core. */
const coreMayImport: ReadonlySet<string> = new Set(
  [
    'base/time',
    'base/assert',
    'base/by-kind',
    'base/standstill',
    'base/deep-equal',
    'base/group-name',
    'base/heartbeat-moments',
    'base/service-action',
    'config/lost-lease-times',
    'protocol/report',
    'services/service-description',
    'protocol/bulletin',
    'protocol/in-sync-set',
    'protocol/service-data',
  ].map((module) => `@koi/lib/${module}`),
);

/** Checks all imports of a file. */
export function importFindings(file: SourceFile): readonly Finding[] {
  if (!isTypeScript(file)) return [];
  return importsOf(file.text).flatMap(({ specifier, line }) => {
    const message = importFault(file.path, specifier);
    return message === undefined ? [] : [{ path: file.path, line, message }];
  });
}

function importFault(path: string, specifier: string): string | undefined {
  const place = placeOf(path);
  if (specifier.startsWith('.')) return relativeFault(path, specifier, place);
  if (place.kind !== 'free' && /^@koi\/(elector|runner|admin-cli|test)\b/.test(specifier)) {
    return `imports ${specifier}: services meet only in proto/, and nothing imports test`;
  }
  switch (place.kind) {
    case 'gen':
      if (specifier.startsWith('@bufbuild/protobuf')) return undefined;
      return `imports ${specifier}: gen imports the protobuf runtime only`;
    case 'lib':
      if (!specifier.startsWith('@koi/gen/koi/') || path.startsWith(translating)) return undefined;
      return `imports ${specifier}: lib knows koi's own messages in ${translating} alone; take it as a parameter`;
    case 'core':
      if (coreMayImport.has(specifier)) return undefined;
      return `imports ${specifier}: a core imports its own core/ and the pure files of @koi/lib; let io/ do it`;
    default:
      return undefined;
  }
}

function relativeFault(path: string, specifier: string, place: Place): string | undefined {
  const target = resolveImport(path, specifier);
  if (!specifier.endsWith('.ts') && !specifier.endsWith('.json') && !path.startsWith('gen/')) {
    return `imports ${specifier}: relative imports end in .ts`;
  }
  if (place.home !== '' && !target.startsWith(`${place.home}/`)) {
    return place.kind === 'core'
      ? `imports ${specifier}: a core imports nothing outside its core/; make it an input or an effect`
      : `imports ${specifier}: relative imports stay in ${place.home}/; import packages by name`;
  }
  if (target.startsWith('test/') && !path.startsWith('test/')) {
    return `imports ${specifier}: nothing imports test; move what both need to lib/`;
  }
  return undefined;
}
