/** The actions of simulated users. No action targets a particular bug: each picks its objects at random. */
import type { Node, Pod } from '../../../src/api/generated/types/core-v1.ts';
import { type GroupVersionResource, type KubernetesObject, resources } from '../../../src/api/types.ts';
import { claimsOf, isActive, isDeleting, uidOf } from '../objects.ts';
import { sleep } from '../runtime/host.ts';
import { type Manifest, namespaces, repairTaint, widgetDefinition, widgets, workloads } from './manifests.ts';
import type { Users } from './users.ts';

type Action = (users: Users) => Promise<unknown>;

const { deployments, replicaSets, statefulSets, daemonSets, jobs, pods, configMaps, nodes } = resources;
const owners = [deployments, statefulSets, daemonSets, jobs, widgets];
const drainRounds = 8;

/**
 * Builds an action that acts on one random object in the users' namespaces. Each kind is equally likely, however many
 * objects it has.
 */
function onOne(
  kinds: readonly GroupVersionResource[],
  act: (users: Users, target: Manifest) => Promise<unknown>,
): Action {
  return async (users) => {
    const { history, prng } = users.world;
    const isCandidate = (object: KubernetesObject) =>
      namespaces.includes(object.metadata!.namespace!) &&
      !isDeleting(object) &&
      object.metadata!.name !== 'kube-root-ca.crt';
    const groups = kinds
      .map((kind) => [kind, history.list<KubernetesObject>(kind).filter(isCandidate)] as const)
      .filter(([, objects]) => objects.length > 0);
    if (groups.length === 0) return create(users);
    const [kind, objects] = prng.pick(groups);
    users.world.nemesis.userWrites(kind.resource);
    return act(users, [kind, prng.pick(objects)]);
  };
}

/** Copies an object for a new create request, without its status, its node and the metadata that the server sets. */
function copyOf([resource, { status: _, ...object }]: Manifest): Manifest {
  const { name, labels, ownerReferences, finalizers } = object.metadata!;
  const copy: KubernetesObject = structuredClone({
    ...object,
    metadata: { name, labels, ownerReferences, finalizers },
  });
  if (resource === pods) delete (copy as Pod).spec!.nodeName;
  if (resource === jobs) Object.assign(copy.spec as object, { manualSelector: true });
  return [resource, copy];
}

async function create(users: Users): Promise<void> {
  const { prng, scenario, history } = users.world;
  const namespace = namespaces[prng.chance(0.85) ? 0 : 1]!;
  if (!history.get(resources.namespaces, namespace))
    await users.create([resources.namespaces, { metadata: { name: namespace } }]);
  for (const manifest of workloads[prng.pick(scenario.workloads)]!(prng))
    if (!history.get(manifest[0], `${namespace}/${manifest[1].metadata!.name}`))
      await users.create(manifest, namespace);
}

function deleteCascading(users: Users, [resource, object]: Manifest): Promise<void> {
  const propagationPolicy = users.world.prng.pick(['Background', 'Foreground', 'Orphan'] as const);
  return users.delete(resource, object, { propagationPolicy });
}

async function drain(users: Users): Promise<void> {
  const { history, prng } = users.world;
  const node = prng.pick<Node | undefined>(history.nodes);
  if (!node || history.nodes.some(({ spec }) => spec?.unschedulable)) return;
  try {
    await users.patch(nodes, node, { spec: { unschedulable: true } });
    for (let round = 0; round < drainRounds; round++) {
      const left = history.pods.filter((pod) => pod.spec?.nodeName === node.metadata?.name && isActive(pod));
      await Promise.allSettled(
        left.filter((pod) => pod.metadata?.labels?.app !== 'agent').map((pod) => users.evict(pod)),
      );
      await sleep(1_500);
    }
  } finally {
    await users.insist(() => users.patch(nodes, node, { spec: { unschedulable: false } }), 'NotFound');
  }
}

/**
 * Adds the repair taint to a random node for a while. Only the first node may keep the taint permanently, so that the
 * other nodes still have capacity for all pods.
 */
async function taint(users: Users): Promise<void> {
  const { prng, machines } = users.world;
  const { name } = prng.pick(machines);
  try {
    await users.setTaint(name, repairTaint, true);
    await sleep(prng.pick([3_000, 15_000, 30_000]));
  } finally {
    if (name !== machines[0]!.name || prng.chance(0.3))
      await users.insist(() => users.setTaint(name, repairTaint, false), 'NotFound');
  }
}

export const actions: Readonly<Record<string, Action>> = {
  create,
  drain,
  taint,

  delete: onOne([...owners, replicaSets, configMaps, resources.persistentVolumeClaims], deleteCascading),

  /** Deletes an object and creates it again, like `kubectl replace --force`. */
  replace: onOne(owners, async (users, target) => {
    await deleteCascading(users, target);
    await sleep(users.world.prng.pick([0, 0, 100, 3_000]));
    await users.create(copyOf(target), target[1].metadata!.namespace);
  }),

  /** Copies an object into the other namespace, including its owner references. */
  copy: onOne([pods, replicaSets, configMaps, widgets], async (users, target) => {
    const [resource, object] = target;
    if (resource === pods && claimsOf(object as Pod).length > 0) return;
    const other = namespaces.find((name) => name !== object.metadata!.namespace);
    await users.create(copyOf(target), other);
  }),

  /** Creates an object with an owner reference to an existing object, as a Kubernetes operator does. */
  'add-dependent': onOne([...owners, configMaps], async (users, [, owner]) => {
    const { prng } = users.world;
    const { apiVersion, kind, metadata } = owner;
    const reference = {
      apiVersion,
      kind,
      name: metadata!.name,
      uid: uidOf(owner),
      blockOwnerDeletion: prng.chance(0.5),
    };
    const own = { name: `part-${prng.integer(1, 6)}`, ownerReferences: [reference] };
    const manifest: Manifest = prng.chance(0.5)
      ? [configMaps, { metadata: own } as KubernetesObject]
      : [widgets, { apiVersion: 'example.com/v1', kind: 'Widget', metadata: own } as KubernetesObject];
    await users.create(manifest, metadata!.namespace);
  }),

  scale: onOne([deployments, statefulSets], (users, [resource, object]) => {
    const most = { wiki: 1, big: 9 }[object.metadata!.name!] ?? 4;
    return users.patch(resource, object, { spec: { replicas: users.world.prng.integer(0, most) } });
  }),

  rollout: onOne([deployments, statefulSets, daemonSets], (users, [resource, object]) => {
    const containers = [{ name: 'main', image: `${object.metadata!.name}:${users.world.prng.integer(0, 3)}` }];
    return users.patch(resource, object, { spec: { template: { spec: { containers } } } });
  }),

  'delete-pod': onOne([pods], (users, [, pod]) => {
    if (users.world.prng.chance(0.7)) return users.delete(pods, pod);
    users.forced.add(uidOf(pod));
    return users.delete(pods, pod, { gracePeriodSeconds: 0 });
  }),

  /** Evicts all pods of one application at once. */
  evict: onOne([pods], (users, [, pod]) => {
    const alike = users.world.history.pods.filter(
      ({ metadata }) => metadata?.labels?.app === pod.metadata?.labels?.app,
    );
    return Promise.allSettled(alike.map((one) => users.evict(one)));
  }),

  /**
   * Deletes a namespace or the Widget definition, or recreates it if it is missing. Deletions are rare, because they
   * leave few objects to test.
   */
  async 'delete-everything'(users) {
    const { prng, history } = users.world;
    const [resource, object]: Manifest = prng.chance(0.3)
      ? widgetDefinition
      : [resources.namespaces, { metadata: { name: prng.pick(namespaces) } }];
    const present = history.get(resource, object.metadata!.name!);
    if (!present) await users.create([resource, object]);
    else if (prng.chance(0.3)) await users.delete(resource, present);
  },
};
