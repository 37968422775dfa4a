/** Builds and prints findings. Pure. */
import type { Finding, Member } from './types.ts';

export function findingsOf(check: Finding['check']) {
  return {
    ok: (message: string): Finding => ({ check, severity: 'ok', message }),
    warning: (message: string, remedy: string): Finding => ({ check, severity: 'warning', message, remedy }),
    failure: (message: string, remedy: string): Finding => ({ check, severity: 'failure', message, remedy }),
  };
}

export const label = ({ role, name }: Pick<Member, 'role' | 'name'>): string => `${role} ${name}`;

export function renderFinding({ check, severity, message, remedy }: Finding): string {
  const head = `${severity.padEnd(9)}${check.padEnd(14)}`;
  // Replaces control characters with spaces, because parts of the text come from other hosts and could contain terminal
  // escape sequences.
  const line = (text: string) => text.replace(/\p{Cc}+/gu, ' ');
  return head + line(message) + (remedy === undefined ? '' : `\n${' '.repeat(head.length)}Remedy: ${line(remedy)}`);
}
