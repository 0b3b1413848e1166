// Tells an administrator how to order a copy. koi itself replaces no data for a cause that it does not know (A7).
import type { Invocation } from '../facts/invocation.ts';

/** Returns the command that replaces a standby's data by a new copy. */
export function rebuildCommand(host: string): string {
  return `koi-setup rebuild-standby ${host}`;
}

export function copyAdvice({ invocation }: { readonly invocation: Invocation }): string {
  return `If its data is damaged and another host is the primary, run ${rebuildCommand(invocation.host)}`;
}
