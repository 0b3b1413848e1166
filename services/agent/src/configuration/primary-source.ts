// The description of its configuration that the primary sends to another host.
import { statSync } from 'node:fs';
import { BlockList, isIPv4 } from 'node:net';
import { networkInterfaces } from 'node:os';
import * as v from 'valibot';
import { type ConfiguredServer, SoftwareNeed } from './configured-server.ts';
import { type Disk, directoryOf, readTree, type Tree } from './core/configuration-tree.ts';
import { DISK, onlyRootChanges } from './disk-files.ts';

const SourceFile = v.object({
  path: v.string(),
  text: v.string(),
  mode: v.number(),
  isRoots: v.boolean(),
  hasRootsGroup: v.boolean(),
});

/** The primary's configuration files, with its version, its IP addresses and the software that it needs. */
export const Source = v.object({
  version: v.string(),
  roots: v.record(v.string(), v.string()),
  files: v.array(SourceFile),
  directories: v.array(v.string()),
  addresses: v.array(v.string()),
  needs: v.array(SoftwareNeed),
});

export type Source = v.InferOutput<typeof Source>;

/** Whether only root can have chosen the file's path and text, and those of all files that include it (A1). */
export function isRootsFile(path: string, tree: Tree, { roots }: ConfiguredServer): boolean {
  const chain = [...(tree.namedBy.get(path) ?? []), path];
  const isNamed = roots.some((root) => root.isRoots && root.path === chain[0]);
  return isNamed && chain.every((one) => onlyRootChanges(one));
}

function ownAddresses() {
  return Object.values(networkInterfaces()).flatMap((all = []) =>
    all.filter(({ internal }) => !internal),
  );
}

/**
 * Collects this host's configuration files, addresses and needs for sending to another host. Throws if an include
 * cannot be followed.
 */
export async function packSource(server: ConfiguredServer): Promise<Source> {
  const tree = readTree(server.roots, DISK);
  if (tree.faults.length > 0) throw new Error(tree.faults.join('\n'));
  const present = server.roots.filter(({ path }) => tree.files.some((one) => one.path === path));
  return {
    version: server.version,
    roots: Object.fromEntries(present.map(({ role, path }) => [role, path])),
    files: tree.files.map(({ path, text }) => {
      const { mode, gid } = statSync(path);
      const isRoots = isRootsFile(path, tree, server);
      return { path, text, mode: mode & 0o666, isRoots, hasRootsGroup: gid === 0 };
    }),
    directories: [...tree.directories],
    addresses: ownAddresses().map(({ address }) => address),
    needs: [...((await server.needs?.(tree)) ?? [])],
  };
}

/** Returns an in-memory `Disk` that contains the files that the primary has sent. */
export function diskOf({ files, directories }: Source): Disk {
  return {
    textOf: (path) => files.find((one) => one.path === path)?.text,
    namesIn(directory) {
      if (!directories.includes(directory)) return undefined;
      const inside = files.filter(({ path }) => directoryOf(path) === directory);
      return inside.map(({ path }) => path.slice(directory.length + 1));
    },
  };
}

/**
 * Maps the primary's IP addresses to this host's addresses in the same subnets. Only the primary's first address in
 * each subnet is mapped, since a further one may be a virtual address.
 */
export function counterpartsOf({ addresses }: Source): ReadonlyMap<string, string> {
  const familyOf = (address: string) => (isIPv4(address) ? 'ipv4' : 'ipv6');
  const pairs = addresses.flatMap((there) => {
    const own = ownAddresses().find(({ address, cidr }) => {
      if (cidr === null) return false;
      const network = new BlockList();
      network.addSubnet(address, Number(cidr.split('/')[1]), familyOf(address));
      return network.check(there, familyOf(there));
    });
    return own === undefined ? [] : [[there, own.address] as const];
  });
  return new Map(
    pairs.filter(([, own], index) => pairs.findIndex((one) => one[1] === own) === index),
  );
}
