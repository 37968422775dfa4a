/**
 * `trimast pki renew`: issues new certificates for every member of a local cluster. Members load them without a
 * restart.
 */

import { ensureCertificates } from '../local-cluster/components/ensure-certificates.ts';
import { withLock } from '../local-cluster/lock.ts';
import { type DirOption, openCluster } from '../local-cluster/open-cluster.ts';

export async function pkiRenew(options: DirOption): Promise<void> {
  const { cluster, paths } = openCluster(options);
  await withLock(paths.lockFile, () => ensureCertificates(cluster, paths, { force: true }));
  process.stdout.write(
    'Renewed. Masters, agents and the load balancer use the new certificates for new connections within a second.\n',
  );
}
