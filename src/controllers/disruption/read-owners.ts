/**
 * Reads the uncached controllers of a budget's pods: custom resources, and built-in objects that are too new for the
 * cache.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type { OwnerReference } from '../../api/generated/types/meta-v1.ts';
import { ApiError } from '../../api/status.ts';
import { type GroupVersionResource, resources } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { readExactly } from '../runtime/evidence.ts';
import type { DeletableResource } from '../shared/deletable-resource.ts';
import { controllerOf } from '../shared/owners.ts';
import { groupOf, type Owner, type Scalable } from './expected-replicas.ts';

type BuiltIn = Exclude<keyof Scalable, 'others'>;

const builtIn: Readonly<Record<string, BuiltIn>> = {
  'apps/ReplicaSet': 'replicaSets',
  'apps/Deployment': 'deployments',
  'apps/StatefulSet': 'statefulSets',
  '/ReplicationController': 'replicationControllers',
};

export interface Owners {
  readonly scalable: Scalable;
  /** Whether any controller is of an unwatched kind, whose changes do not requeue the budget. */
  readonly hasUnwatched: boolean;
}

/** Makes at most one read request per controller that is not cached. All pods must be in `namespace`. */
export async function readOwners(
  client: ApiClient,
  namespace: string,
  pods: readonly Pod[],
  cached: Scalable,
  custom: readonly DeletableResource[],
): Promise<Owners> {
  const references = new Map<string, OwnerReference>();
  for (const pod of pods) {
    const reference = controllerOf(pod);
    if (reference) references.set(reference.uid, reference);
  }
  const read = new Map<string, Owner>();
  const scales = new Map<string, Owner | undefined | 'unknown kind'>();
  await Promise.all(
    [...references.values()].map(async ({ apiVersion, kind, name, uid }) => {
      const group = groupOf(apiVersion);
      const cache = builtIn[`${group}/${kind}`];
      const key = `${namespace}/${name}`;
      if (cache) {
        if (cached[cache](key)?.metadata?.uid === uid) return;
        const owner = await readExactly<Owner>(client, resources[cache], { namespace, name, uid });
        if (owner) read.set(`${cache} ${key}`, owner);
        return;
      }
      const resource = custom.find((one) => one.group === group && one.kind === kind);
      const scope = resource?.namespaced ? namespace : undefined;
      scales.set(uid, resource ? await readScale(client, resource, scope, name) : 'unknown kind');
    }),
  );
  const lookUp =
    <K extends BuiltIn>(cache: K) =>
    (key: string) =>
      (read.get(`${cache} ${key}`) ?? cached[cache](key)) as ReturnType<Scalable[K]>;
  const scalable: Scalable = {
    replicaSets: lookUp('replicaSets'),
    deployments: lookUp('deployments'),
    statefulSets: lookUp('statefulSets'),
    replicationControllers: lookUp('replicationControllers'),
    others: ({ uid }) => scales.get(uid),
  };
  return { scalable, hasUnwatched: scales.size > 0 };
}

async function readScale(
  client: ApiClient,
  resource: GroupVersionResource,
  namespace: string | undefined,
  name: string,
): Promise<Owner | undefined | 'unknown kind'> {
  try {
    const scale = await client.get<Owner>(resource, { namespace, name }, { subresource: 'scale' });
    // A Scale omits `spec.replicas` when it is zero.
    return { ...scale, spec: { replicas: scale.spec?.replicas ?? 0 } };
  } catch (error) {
    if (!(error instanceof ApiError && error.reason === 'NotFound')) throw error;
    return error.details?.name === name ? undefined : 'unknown kind';
  }
}
