// Makes the software bill of materials in CycloneDX format, for scanners: the packages in the bundles, and Node. The
// same sources always give the same bytes, so it contains no random number, and a time only from SOURCE_DATE_EPOCH.
import manifest from '../package.json' with { type: 'json' };
import { BUNDLES } from './bundles.ts';
import type { BundledPackage, LockedPackage, PrivateNode } from './shipped-packages.ts';

/** The fields of a component that koi uses. */
export interface Component {
  readonly type: 'application' | 'library' | 'platform';
  readonly 'bom-ref': string;
  readonly name: string;
  readonly group?: string;
  readonly version: string;
  readonly description?: string;
  readonly hashes?: readonly { readonly alg: 'SHA-512'; readonly content: string }[];
  readonly licenses?: readonly (
    | { readonly license: { readonly id: string } }
    | { readonly expression: string }
  )[];
  readonly cpe?: string;
  readonly purl?: string;
  readonly components?: readonly Component[];
}

export type Sbom = ReturnType<typeof makeSbom>;

/**
 * Returns the CycloneDX bill of materials for koi's programs, the shipped Node and the bundled packages. `epoch` is
 * SOURCE_DATE_EPOCH, in seconds; without it the bill contains no time.
 */
export function makeSbom(
  packages: readonly BundledPackage[],
  node: PrivateNode | undefined,
  epoch: string | undefined,
) {
  const { version, description } = manifest;
  const own = (name: string): Component => {
    const licenses = [{ license: { id: 'Apache-2.0' } }];
    return { type: 'application', 'bom-ref': `${name}@${version}`, name, version, licenses };
  };
  const programs = new Set([...BUNDLES.map(({ program }) => program), 'koi-deadman']);
  // A package that is installed in two places is one component.
  const distinct = new Map(packages.map((one) => [purlOf(one), packageComponent(one)]));
  return {
    bomFormat: 'CycloneDX' as const,
    specVersion: '1.6',
    version: 1,
    metadata: { ...timestampOf(epoch), component: { ...own('koi'), description } },
    components: [
      ...[...programs].map(own),
      ...(node === undefined ? [] : [nodeComponent(node)]),
      ...distinct.values(),
    ],
  };
}

/**
 * Returns a copy of the bill of materials with `node` as its Node, for the package of another processor. Node's list of
 * libraries is kept, since one version has the same libraries on both.
 */
export function withNode(sbom: Sbom, node: LockedPackage): Sbom {
  const components = sbom.components.map((component) =>
    component.type === 'platform'
      ? nodeComponent({ ...node, parts: component.components ?? [] })
      : component,
  );
  return { ...sbom, components };
}

/** Returns the bill of materials as indented JSON. */
export function formatSbom(sbom: Sbom): string {
  return `${JSON.stringify(sbom, null, 2)}\n`;
}

/** The universal name of a package in the registry: `pkg:npm/%40grpc/grpc-js@1.14.7`. */
function purlOf({ name, version }: LockedPackage): string {
  return `pkg:npm/${name.replace('@', '%40')}@${version}`;
}

function packageComponent(one: LockedPackage): Component {
  const [name = '', group] = one.name.split('/').reverse();
  // The checksum of the archive in the registry, which `npm ci` has checked.
  const [, base64] = /^sha512-(.*)$/.exec(one.integrity) ?? [];
  if (base64 === undefined) throw new Error(`package-lock.json has no SHA-512 of ${one.name}`);
  const content = Buffer.from(base64, 'base64').toString('hex');
  const { version, license } = one;
  const single = /^[\w.+-]+$/.test(license);
  return {
    type: 'library',
    'bom-ref': purlOf(one),
    ...(group === undefined ? {} : { group }),
    name,
    version,
    hashes: [{ alg: 'SHA-512', content }],
    licenses: [single ? { license: { id: license } } : { expression: license }],
    purl: purlOf(one),
  };
}

function nodeComponent(node: PrivateNode): Component {
  return {
    ...packageComponent(node),
    type: 'platform',
    description: "Node.js, koi's own: nothing else on the host uses it",
    // The name of Node in vulnerability databases.
    cpe: `cpe:2.3:a:nodejs:node.js:${node.version}:*:*:*:*:*:*:*`,
    components: node.parts.map(({ name, version }) => ({
      type: 'library',
      'bom-ref': `${purlOf(node)}#${name}`,
      name,
      version,
      purl: `pkg:generic/${name}@${encodeURIComponent(version)}`,
    })),
  };
}

function timestampOf(epoch: string | undefined): { readonly timestamp?: string } {
  if (epoch === undefined) return {};
  if (!/^\d{1,11}$/.test(epoch)) {
    throw new Error(`SOURCE_DATE_EPOCH is "${epoch}": it must be a number of seconds`);
  }
  return { timestamp: new Date(Number(epoch) * 1_000).toISOString().replace('.000', '') };
}
