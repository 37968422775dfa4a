/** The actions of simulated users. No action targets a particular bug: each picks its objects at random. */
import type { Node, Pod } from '../../../src/api/generated/types/core-v1.ts';
import { isReason } from '../../../src/api/status.ts';
import {
  type GroupVersionResource,
  type KubernetesObject,
  resources,
  type TypedObject,
} from '../../../src/api/types.ts';
import { claimsOf, isActive, isDeleting, isOwnedBy, isReady, pathOf, uidOf } from '../objects.ts';
import { sleep } from '../runtime/host.ts';
import { type Manifest, manifestsOf, namespaces, repairTaint, widgetDefinition, widgets } from './manifests.ts';
import type { Users } from './users.ts';

type Action = (users: Users) => Promise<unknown>;

const { deployments, replicaSets, statefulSets, daemonSets, jobs, pods, configMaps, nodes } = resources;
const owners = [deployments, statefulSets, daemonSets, jobs, widgets];
const drainRounds = 8;

/**
 * Returns the objects in the users' namespaces that satisfy `matches`, for each kind that has some. It leaves out
 * `kube-root-ca.crt` and objects that are being deleted.
 */
function candidates({ world }: Users, kinds: readonly GroupVersionResource[], matches: (one: TypedObject) => boolean) {
  const isCandidate = (object: KubernetesObject) =>
    namespaces.includes(object.metadata!.namespace!) &&
    !isDeleting(object) &&
    object.metadata!.name !== 'kube-root-ca.crt' &&
    matches(object);
  return kinds
    .map((kind) => [kind, world.history.list<KubernetesObject>(kind).filter(isCandidate)] as const)
    .filter(([, objects]) => objects.length > 0);
}

const isRelated = (one: TypedObject, other: TypedObject) =>
  pathOf(one) === pathOf(other) || isOwnedBy(one, other) || isOwnedBy(other, one);

/**
 * Builds an action that acts on one random object, preferably one that is related to `users.focus`. Each kind is
 * equally likely, however many objects it has. If there is no candidate, the action creates a workload instead.
 */
function onOne(
  kinds: readonly GroupVersionResource[],
  act: (users: Users, target: Manifest) => Promise<unknown>,
): Action {
  return async (users) => {
    const { prng, nemesis } = users.world;
    const { focus } = users;
    const related = focus ? candidates(users, kinds, (one) => isRelated(one, focus)) : [];
    const groups = related.length > 0 ? related : candidates(users, kinds, () => true);
    if (groups.length === 0) return create(users);
    const [kind, objects] = prng.pick(groups);
    const object = prng.pick(objects);
    users.focus = object;
    nemesis.userWrites(kind.resource);
    return act(users, [kind, object]);
  };
}

/**
 * Copies an object for a new create request, without its status or a pod's node. Of the metadata, it keeps only the
 * name, labels, owner references and finalizers.
 */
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
  for (const manifest of manifestsOf(prng.pick(scenario.workloads), prng, scenario.graceSeconds))
    if (!history.get(manifest[0], `${namespace}/${manifest[1].metadata!.name}`))
      users.focus = await users.create(manifest, namespace);
}

function deleteCascading(users: Users, [resource, object]: Manifest): Promise<void> {
  const propagationPolicy = users.world.prng.pick(['Background', 'Foreground', 'Orphan'] as const);
  return users.delete(resource, object, { propagationPolicy });
}

async function drain(users: Users): Promise<void> {
  const { history, prng } = users.world;
  const node = prng.pick<Node | undefined>(history.nodes);
  if (!node || history.nodes.some(({ spec }) => spec?.unschedulable)) return;
  const uncordon = () => users.patch(nodes, node, { spec: { unschedulable: false } });
  try {
    await users.undoLaterIfFailed(users.patch(nodes, node, { spec: { unschedulable: true } }), uncordon);
    for (let round = 0; round < drainRounds; round++) {
      const left = history.pods.filter((pod) => pod.spec?.nodeName === node.metadata?.name && isActive(pod));
      await Promise.allSettled(
        left.filter((pod) => pod.metadata?.labels?.app !== 'agent').map((pod) => users.evict(pod)),
      );
      await sleep(1_500);
    }
  } finally {
    await users.insist(uncordon, 'NotFound');
  }
}

/**
 * Adds the repair taint to a random node for a while. Only the first node may keep the taint permanently, so that the
 * other nodes still have capacity for all pods.
 */
async function taint(users: Users): Promise<void> {
  const { prng, machines } = users.world;
  const { name } = prng.pick(machines);
  const untaint = () => users.setTaint(name, repairTaint, false);
  try {
    await users.undoLaterIfFailed(users.setTaint(name, repairTaint, true), untaint);
    await sleep(prng.pick([3_000, 15_000, 30_000]));
  } finally {
    if (name !== machines[0]!.name || prng.chance(0.3)) await users.insist(untaint, 'NotFound');
  }
}

/**
 * Deletes the Node of a running machine, and later restarts its agent, which registers again. Meanwhile the machine is
 * marked as impaired, so that most node faults skip it: if it became unreachable while it has no Node, its pods would
 * keep running beside their replacements.
 */
async function deleteLiveNode(users: Users): Promise<void> {
  const { prng, history, machines, nemesis } = users.world;
  const machine = prng.pick(machines);
  const node = history.get<Node>(nodes, machine.name);
  if (!node || !isReady(node) || !machines.every((one) => nemesis.isHealthy(one)) || prng.chance(0.6)) return;
  const spare = async (isOver: () => boolean) => {
    for (; !isOver(); await sleep(1_000)) nemesis.lasts(1_500, [machine]);
  };
  let restartMs = Number.POSITIVE_INFINITY;
  const spared = spare(() => Date.now() >= restartMs);
  nemesis.userWrites(nodes.resource);
  await users.insist(() => users.delete(nodes, node).catch(ignoreConflict), 'NotFound');
  restartMs = Date.now() + prng.pick([2_000, 20_000, 60_000]);
  await spared;
  machine.kill();
  machine.start();
  await spare(() => history.get(nodes, machine.name) !== undefined);
}

function ignoreConflict(error: unknown): void {
  if (!isReason(error, 'Conflict')) throw error;
}

export const actions: Readonly<Record<string, Action>> = {
  create,
  drain,
  taint,
  'delete-node': deleteLiveNode,

  delete: onOne([...owners, replicaSets, configMaps, resources.persistentVolumeClaims], deleteCascading),

  /** Deletes an object and creates it again, like `kubectl replace --force`. */
  replace: onOne(owners, async (users, target) => {
    await deleteCascading(users, target);
    await sleep(users.world.prng.pick([0, 0, 100, 3_000]));
    await users.create(copyOf(target), target[1].metadata!.namespace);
  }),

  /** Copies an object into the other namespace, including its owner references. It skips a pod that has a claim. */
  copy: onOne([pods, replicaSets, configMaps, widgets], async (users, target) => {
    const [resource, object] = target;
    if (resource === pods && claimsOf(object as Pod).length > 0) return;
    const other = namespaces.find((name) => name !== object.metadata!.namespace);
    await users.create(copyOf(target), other);
  }),

  /** Creates an object that one or two existing objects own, as a Kubernetes operator does. */
  'add-dependent': onOne([...owners, configMaps], async (users, [, owner]) => {
    const { prng } = users.world;
    const { namespace } = owner.metadata!;
    const isOther = (one: TypedObject) => one !== owner && one.metadata!.namespace === namespace;
    const others = candidates(users, [...owners, configMaps, pods], isOther).flatMap(([, objects]) => objects);
    const all = others.length > 0 && prng.chance(0.4) ? [owner, prng.pick(others)] : [owner];
    const ownerReferences = all.map(({ apiVersion, kind, metadata }) => ({
      ...{ apiVersion, kind, name: metadata!.name, uid: metadata!.uid },
      blockOwnerDeletion: prng.chance(0.5),
    }));
    const own = { name: `part-${prng.integer(1, 12)}`, ownerReferences };
    const manifest: Manifest = prng.chance(0.5)
      ? [configMaps, { metadata: own } as KubernetesObject]
      : [widgets, { apiVersion: 'example.com/v1', kind: 'Widget', metadata: own } as KubernetesObject];
    await users.create(manifest, namespace);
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

  /** Evicts all pods that have the same `app` label as a random pod, at once. */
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
