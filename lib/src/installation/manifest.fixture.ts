// Makes manifests for tests, from a few words.
import { pathsTo } from './differences.ts';
import type { Entry, Manifest } from './manifest.ts';
import { isInScope, type Scope } from './scope.ts';

export interface ManifestSketch extends Partial<Scope> {
  /** "NAME VERSION", and then a state and architectures, unless it is installed and native. */
  readonly installed?: readonly string[];
  /** The contents of files, or their entries, by path. */
  readonly files?: Readonly<Record<string, string | Partial<Entry>>>;
  readonly targets?: Manifest['targets'];
  readonly mounts?: Manifest['mounts'];
}

/** By default the scope has the package shop, /etc/shop and /opt/shop/current. */
export function manifestOf(sketch: ManifestSketch): Manifest {
  const { packages = ['shop'], paths = ['/etc/shop', '/opt/shop/current'], skipped = [] } = sketch;
  const { installed = ['shop 1'], files = {}, targets = {}, mounts = {} } = sketch;
  const inner = Object.keys(mounts).filter((one) => !paths.includes(one));
  const scope = { packages, paths, skipped: [...skipped, ...inner] };
  const entryAt = (path: string): Entry => {
    const file = files[path];
    if (file === undefined)
      return { path, kind: 'directory', content: '', access: '755:root:root' };
    const own = typeof file === 'string' ? { content: file } : file;
    return { path, kind: 'file', content: '', access: '644:root:root', ...own };
  };
  const all = new Set([...paths, ...Object.keys(files).flatMap(pathsTo)]);
  return {
    scope,
    packages: installed.map((words) => {
      const [name = '', version = '', state = 'installed', kinds = 'native'] = words.split(' ');
      return { name, version, state, architectures: kinds.split(',') };
    }),
    targets,
    mounts,
    entries: [...all].filter((path) => isInScope(path, scope)).map(entryAt),
  };
}
