/**
 * Common built-in kinds, each typed with its object type. For any other kind, including custom resources, write `{
 * group, version, resource } as Kind<Type>`.
 */
import type { CustomResourceDefinition } from '../../api/generated/types/apiextensions-v1.ts';
import type { DaemonSet, Deployment, ReplicaSet, StatefulSet } from '../../api/generated/types/apps-v1.ts';
import type { HorizontalPodAutoscaler } from '../../api/generated/types/autoscaling-v2.ts';
import type { CronJob, Job } from '../../api/generated/types/batch-v1.ts';
import type { Lease } from '../../api/generated/types/coordination-v1.ts';
import type {
  ConfigMap,
  Event,
  Namespace,
  Node,
  PersistentVolume,
  PersistentVolumeClaim,
  Pod,
  Secret,
  Service,
  ServiceAccount,
} from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import type { Ingress, NetworkPolicy } from '../../api/generated/types/networking-v1.ts';
import type { PodDisruptionBudget } from '../../api/generated/types/policy-v1.ts';
import type { ClusterRole, ClusterRoleBinding, Role, RoleBinding } from '../../api/generated/types/rbac-v1.ts';
import type { StorageClass } from '../../api/generated/types/storage-v1.ts';
import type { GroupVersionResource } from '../../api/types.ts';

export interface Kind<T> extends GroupVersionResource {
  /** Carries the object type for the compiler. It is never set at run time. */
  readonly object?: T | undefined;
}

const core = { group: '', version: 'v1' };
const apps = { group: 'apps', version: 'v1' };
const batch = { group: 'batch', version: 'v1' };
const networking = { group: 'networking.k8s.io', version: 'v1' };
const rbac = { group: 'rbac.authorization.k8s.io', version: 'v1' };

export interface Kinds {
  readonly clusterRoleBindings: Kind<ClusterRoleBinding>;
  readonly clusterRoles: Kind<ClusterRole>;
  readonly configMaps: Kind<ConfigMap>;
  readonly cronJobs: Kind<CronJob>;
  readonly customResourceDefinitions: Kind<CustomResourceDefinition>;
  readonly daemonSets: Kind<DaemonSet>;
  readonly deployments: Kind<Deployment>;
  readonly endpointSlices: Kind<EndpointSlice>;
  readonly events: Kind<Event>;
  readonly horizontalPodAutoscalers: Kind<HorizontalPodAutoscaler>;
  readonly ingresses: Kind<Ingress>;
  readonly jobs: Kind<Job>;
  readonly leases: Kind<Lease>;
  readonly namespaces: Kind<Namespace>;
  readonly networkPolicies: Kind<NetworkPolicy>;
  readonly nodes: Kind<Node>;
  readonly persistentVolumeClaims: Kind<PersistentVolumeClaim>;
  readonly persistentVolumes: Kind<PersistentVolume>;
  readonly podDisruptionBudgets: Kind<PodDisruptionBudget>;
  readonly pods: Kind<Pod>;
  readonly replicaSets: Kind<ReplicaSet>;
  readonly roleBindings: Kind<RoleBinding>;
  readonly roles: Kind<Role>;
  readonly secrets: Kind<Secret>;
  readonly serviceAccounts: Kind<ServiceAccount>;
  readonly services: Kind<Service>;
  readonly statefulSets: Kind<StatefulSet>;
  readonly storageClasses: Kind<StorageClass>;
}

export const kinds: Kinds = {
  clusterRoleBindings: { ...rbac, resource: 'clusterrolebindings' },
  clusterRoles: { ...rbac, resource: 'clusterroles' },
  configMaps: { ...core, resource: 'configmaps' },
  cronJobs: { ...batch, resource: 'cronjobs' },
  customResourceDefinitions: { group: 'apiextensions.k8s.io', version: 'v1', resource: 'customresourcedefinitions' },
  daemonSets: { ...apps, resource: 'daemonsets' },
  deployments: { ...apps, resource: 'deployments' },
  endpointSlices: { group: 'discovery.k8s.io', version: 'v1', resource: 'endpointslices' },
  events: { ...core, resource: 'events' },
  horizontalPodAutoscalers: { group: 'autoscaling', version: 'v2', resource: 'horizontalpodautoscalers' },
  ingresses: { ...networking, resource: 'ingresses' },
  jobs: { ...batch, resource: 'jobs' },
  leases: { group: 'coordination.k8s.io', version: 'v1', resource: 'leases' },
  namespaces: { ...core, resource: 'namespaces' },
  networkPolicies: { ...networking, resource: 'networkpolicies' },
  nodes: { ...core, resource: 'nodes' },
  persistentVolumeClaims: { ...core, resource: 'persistentvolumeclaims' },
  persistentVolumes: { ...core, resource: 'persistentvolumes' },
  podDisruptionBudgets: { group: 'policy', version: 'v1', resource: 'poddisruptionbudgets' },
  pods: { ...core, resource: 'pods' },
  replicaSets: { ...apps, resource: 'replicasets' },
  roleBindings: { ...rbac, resource: 'rolebindings' },
  roles: { ...rbac, resource: 'roles' },
  secrets: { ...core, resource: 'secrets' },
  serviceAccounts: { ...core, resource: 'serviceaccounts' },
  services: { ...core, resource: 'services' },
  statefulSets: { ...apps, resource: 'statefulsets' },
  storageClasses: { group: 'storage.k8s.io', version: 'v1', resource: 'storageclasses' },
};
