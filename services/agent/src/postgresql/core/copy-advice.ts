// Tells an administrator how to order a copy. koi itself replaces no data for a cause that it does not know (A7).
import type { Invocation } from '../../core/facts/invocation.ts';

export function copyAdvice({
  invocation: { host },
  data,
}: {
  invocation: Invocation;
  data: string;
}): string {
  return (
    'If its data is damaged and another host is the primary, force a copy: ' +
    `koi-admin stop ${host} --wait; echo broken >${data}.koi; koi-admin start ${host}`
  );
}
