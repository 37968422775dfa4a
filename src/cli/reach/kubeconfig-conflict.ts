/** Compares the cluster that `KUBECONFIG` names with the one that a command has selected. Pure. */
import { X509Certificate } from 'node:crypto';
import type { ClusterAccess } from '../../client/kubeconfig.ts';

type Access = Pick<ClusterAccess, 'server' | 'ca' | 'cert' | 'proxyUrl'>;

/**
 * Completes the sentence "KUBECONFIG names …". Returns undefined if both reach the same cluster as an administrator. An
 * equal CA does not prove that it is the same cluster, because a restored copy has it too.
 */
export function kubeconfigConflict(named: Access, selected: Access): string | undefined {
  if (named.server !== selected.server || !shareCa(named, selected)) return `the cluster at ${named.server}`;
  if (named.proxyUrl !== selected.proxyUrl) return `the cluster at ${named.server}, reached by another route`;
  return isAdministrator(named) ? undefined : 'a different user of the same cluster';
}

/**
 * Whether the two have a CA certificate in common. During a CA rotation, a kubeconfig holds the old CA, the new one or
 * both.
 */
function shareCa(a: Access, b: Access): boolean {
  const certificates = ({ ca = '' }: Access) => ca.replace(/\s/g, '').split('-----ENDCERTIFICATE-----').filter(Boolean);
  return certificates(a).some((certificate) => certificates(b).includes(certificate));
}

function isAdministrator({ cert }: Access): boolean {
  try {
    return cert !== undefined && new X509Certificate(cert).subject.split(/\n| \+ /).includes('O=system:masters');
  } catch {
    // A damaged certificate identifies no administrator.
    return false;
  }
}
