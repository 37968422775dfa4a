/** Removing a master revokes its certificate, but not the keys that it shared with the other masters. */
export function rotationAdvice(master: string): string {
  return [
    `${master} held the CA key, the administrator's key and the service account key. If its disk is not in trusted hands:`,
    '  1. Block its network access to the cluster.',
    '  2. Run "trimast certs authority replace" and "trimast encryption rotate".',
    '  3. Replace the service account key, the Secrets and the backup credentials.',
    'See "Remove a compromised master" in docs/security/revocation.md.',
  ].join('\n');
}
