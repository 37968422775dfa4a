/** Queries the status of a local cluster's masters. */
import { PkiDirectory } from '../../../pki/pki-directory.ts';
import { identityOf, mastersOf } from '../../reach/folder-cluster.ts';
import { MasterQuestions } from '../../reach/master-questions.ts';
import type { ClusterPaths } from '../paths.ts';
import type { Cluster } from '../topology.ts';

export { leaderOf, type MasterStatus } from '../../reach/master-questions.ts';

export class MasterStatusClient extends MasterQuestions {
  constructor(cluster: Cluster, paths: ClusterPaths) {
    super(mastersOf(cluster), identityOf(new PkiDirectory(paths.pkiDir).files('admin')));
  }
}
