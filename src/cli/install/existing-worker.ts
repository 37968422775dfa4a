/**
 * Checks that a worker that joins as a master belongs to the same cluster, because it keeps its node, pods and volumes.
 */
import { readFileSync } from 'node:fs';
import { parseCertificates } from '../../lib/tls/pem.ts';
import type { AgentConfig } from '../../node-agent/config.ts';

/**
 * `authorities` are the CAs of the cluster being joined. The master and the node share the CA file, so another
 * cluster's CA would cut the node off.
 */
export function otherClusterProblem({ tls }: Pick<AgentConfig, 'tls'>, authorities: string): string | undefined {
  const chain = parseCertificates(readFileSync(tls.certFile));
  const trusted = parseCertificates(authorities);
  if (chain.some((certificate) => trusted.some(({ publicKey }) => certificate.verify(publicKey)))) return undefined;
  return (
    "this machine's node certificate was not issued by a CA of the cluster being joined. If the node belongs to that cluster and the CA was replaced, run " +
    '"trimast certs enrol MASTER --token TOKEN" first; otherwise run "trimast leave" and "trimast reset"'
  );
}
