// Tells an administrator how to order a copy. koi itself replaces no data for a cause that it does not know (A7).
import type { Invocation } from '../../core/facts/invocation.ts';

interface Host {
  readonly invocation: Invocation;
  readonly data: string;
}

export function copyCommands({ invocation: { host }, data }: Host): string {
  return `koi-admin stop ${host} --wait; move all files in ${data} away; koi-admin start ${host}`;
}

export function copyAdvice(host: Host): string {
  return `If its data is damaged and another host is the primary, request a new copy: ${copyCommands(host)}`;
}
