/**
 * Creates the CRDs and default roles for snapshots, log pipelines and volume backups. In a new cluster, it also creates
 * the snapshot class for local volumes.
 */
import type { ClusterRole } from '../api/generated/types/rbac-v1.ts';
import { logPipelineDefinition } from '../api/log-pipelines/definition.ts';
import { logPipelines } from '../api/log-pipelines/types.ts';
import type { GroupVersionResource, TypedObject } from '../api/types.ts';
import { volumeBackupDefinitions } from '../api/volume-backups/definitions.ts';
import { backupResources } from '../api/volume-backups/types.ts';
import { snapshotDefinitions } from '../api/volume-snapshots/definitions.ts';
import {
  snapshotAnnotations,
  snapshotApiVersion,
  snapshotResources,
  type VolumeSnapshotClass,
} from '../api/volume-snapshots/types.ts';
import type { ApiClient } from '../client/types.ts';
import { rbacResources } from './authorization/rbac/policy.ts';
import { type Ensure, ensureDefinition } from './ensure-definition.ts';

const localClass: VolumeSnapshotClass = {
  apiVersion: snapshotApiVersion,
  kind: 'VolumeSnapshotClass',
  metadata: { name: 'local', annotations: { [snapshotAnnotations.isDefaultClass]: 'true' } },
  driver: 'local.trimast.io',
  deletionPolicy: 'Delete',
};

const read = ['get', 'list', 'watch'];
const write = ['create', 'update', 'patch', 'delete', 'deletecollection'];
/**
 * `admin` includes `edit`, which includes `view`. `view` cannot read LogPipelines, because a spec may hold a password.
 * Backup policies, restores and moves are for cluster administrators.
 */
const roles = [
  role('view', snapshotResources.snapshots, read),
  role('view', backupResources.backups, read),
  role('edit', snapshotResources.snapshots, write),
  role('edit', logPipelines, [...read, ...write]),
];

function role(
  into: 'view' | 'edit',
  { group, resource }: GroupVersionResource,
  verbs: string[],
): TypedObject & ClusterRole {
  return {
    apiVersion: 'rbac.authorization.k8s.io/v1',
    kind: 'ClusterRole',
    metadata: {
      name: `${group}:${into}`,
      labels: { [`rbac.authorization.k8s.io/aggregate-to-${into}`]: 'true' },
    },
    rules: [{ apiGroups: [group], resources: [resource], verbs }],
  };
}

/**
 * Creates the missing CRDs and roles, and updates the schemas of Trimast's own CRDs. The schemas of existing snapshot
 * CRDs, whose group belongs to Kubernetes, are left unchanged. `isNew` is true for a new cluster, which also gets the
 * snapshot class.
 */
export async function ensureOwnKinds(client: ApiClient, ensure: Ensure, isNew: boolean): Promise<void> {
  const ours = [logPipelineDefinition, ...volumeBackupDefinitions];
  await Promise.all(
    // In a new cluster the CRDs are marked as established at once: no names can conflict, and the snapshot class below
    // needs its kind to be served.
    [...snapshotDefinitions, ...ours].map((definition) =>
      ensureDefinition(client, ensure, definition, { updatesSchema: ours.includes(definition), establishes: isNew }),
    ),
  );
  await Promise.all(roles.map((one) => ensure(rbacResources.clusterRoles, one)));
  if (isNew) await ensure(snapshotResources.classes, localClass);
}
