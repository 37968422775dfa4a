/**
 * Whether `TRIMAST_CLI_COMPAT` names this release. Callers ask this only where two releases give conflicting results
 * for the same arguments.
 */
export function isCompatibleWith(release: string): boolean {
  return process.env.TRIMAST_CLI_COMPAT === release;
}
