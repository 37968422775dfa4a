/**
 * Runs the Deployment, ReplicaSet, StatefulSet, DaemonSet and Job controllers together. Users change specs in random
 * order, pods fail, and leaders change between any two writes. After the faults stop, the cluster must match the last
 * specs exactly and all writes except Events must stop.
 */
import { isDeepStrictEqual } from 'node:util';
import { expect, it } from 'vitest';
import type { DaemonSet, Deployment, ReplicaSet, StatefulSet } from '../api/generated/types/apps-v1.ts';
import type { Job } from '../api/generated/types/batch-v1.ts';
import type { Pod } from '../api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../api/types.ts';
import { FakeApiClient } from '../client/testing/fake-api-client.ts';
import { ManualClock } from '../lib/clock.ts';
import { Prng } from '../lib/prng.ts';
import { daemonSetController } from './daemon-set/controller.ts';
import { deploymentController } from './deployment/controller.ts';
import { GarbageCollector } from './garbage-collector/controller.ts';
import { jobController } from './job/controller.ts';
import { replicaSetController } from './replicaset/controller.ts';
import { replicaSetKind } from './replicaset/kinds.ts';
import type { ControllerContext } from './runtime/context.ts';
import { controllerOf } from './shared/owners.ts';
import { isActive } from './shared/pods.ts';
import { statefulSetController } from './stateful-set/controller.ts';
import { seedNodes, storm } from './testing/storm.ts';

const nodes = 2;
const acts = 12;
const quietSteps = 15;
const namespace = 'default';

const kinds = {
  Deployment: resources.deployments,
  ReplicaSet: resources.replicaSets,
  StatefulSet: resources.statefulSets,
  DaemonSet: resources.daemonSets,
  Job: resources.jobs,
} as const;
type Kind = keyof typeof kinds;
const names = Object.keys(kinds) as Kind[];

const watched = [...names.map((kind) => ({ ...kinds[kind], kind, namespaced: true }))];
const pods = { ...resources.pods, kind: 'Pod', namespaced: true };

function everything(context: ControllerContext) {
  const all = [
    deploymentController(context),
    replicaSetController(context, replicaSetKind),
    statefulSetController(context),
    daemonSetController(context),
    jobController(context),
    new GarbageCollector(context, [...watched, pods]),
  ];
  return { run: async () => void (await Promise.all(all.map((one) => one.run()))) };
}

const nameOf = (kind: Kind) => kind.toLowerCase();
const templateOf = (kind: Kind, image: string) => ({
  metadata: { labels: { app: nameOf(kind) } },
  spec: { containers: [{ name: 'c', image }], ...(kind === 'Job' && { restartPolicy: 'Never' }) },
});

function create(client: FakeApiClient, kind: Kind, count: number, image: string): Promise<unknown> {
  const selector = { matchLabels: { app: nameOf(kind) } };
  const jobs = { parallelism: 2, completions: count, backoffLimit: 1_000 };
  const strategy = { rollingUpdate: { maxSurge: 1, maxUnavailable: 1 } };
  const updateStrategy = { type: 'RollingUpdate', rollingUpdate: { maxUnavailable: 1, maxSurge: 0 } };
  const counted = {
    Deployment: { replicas: count, strategy: { type: 'RollingUpdate', ...strategy }, revisionHistoryLimit: 2 },
    ReplicaSet: { replicas: count },
    StatefulSet: { replicas: count, serviceName: 's', updateStrategy: { type: 'RollingUpdate' } },
    DaemonSet: { updateStrategy, revisionHistoryLimit: 2 },
    Job: jobs,
  }[kind];
  return client.create<TypedObject>(kinds[kind], {
    apiVersion: kind === 'Job' ? 'batch/v1' : 'apps/v1',
    kind,
    metadata: { name: nameOf(kind), namespace },
    spec: { ...counted, selector, template: templateOf(kind, image) },
  } as TypedObject);
}

/** Performs one random user action. */
async function act(client: FakeApiClient, random: Prng): Promise<void> {
  const kind = random.pick(names);
  const key = { namespace, name: nameOf(kind) };
  const image = `v${random.integer(1, 4)}`;
  const count = random.integer(0, 5);
  const change = (spec: object) => client.patch(kinds[kind], key, 'merge', { spec });
  if (!client.find(kinds[kind], key)) await create(client, kind, count, image);
  else if (random.chance(0.15)) await client.delete(kinds[kind], key);
  else if (kind === 'Job') await change({ suspend: random.chance(0.5) });
  else if (kind !== 'DaemonSet' && random.chance(0.5)) await change({ replicas: count });
  // A ReplicaSet does not update its existing pods, so its template stays unchanged.
  else if (kind !== 'ReplicaSet') await change({ template: templateOf(kind, image) });
}

/** Describes a pod by the kind of its workload and, except for a standalone ReplicaSet, its image. */
function rowOf(client: FakeApiClient, pod: Pod): string {
  let owner = controllerOf(pod);
  const set = owner && client.find<ReplicaSet>(resources.replicaSets, { namespace, name: owner.name });
  if (owner?.kind === 'ReplicaSet' && set) owner = controllerOf(set) ?? owner;
  return `${owner?.kind} ${owner?.kind === 'ReplicaSet' ? '' : pod.spec?.containers[0]?.image}`;
}

function present(client: FakeApiClient): string[] {
  const rows = client
    .all<Pod>(resources.pods)
    .filter(isActive)
    .map((pod) => rowOf(client, pod));
  const told = names.flatMap((kind) =>
    client
      .all<Deployment & StatefulSet & ReplicaSet & DaemonSet & Job>(kinds[kind])
      .filter((one) => !controllerOf(one))
      .map(({ status }) => {
        if (kind === 'Job') return `Job: ${status?.succeeded ?? 0} done`;
        return `${kind}: ${status?.availableReplicas ?? status?.numberAvailable ?? 0} available`;
      }),
  );
  return [...rows, ...told].sort();
}

/** Returns the rows that the specs should produce. */
function wanted(client: FakeApiClient): string[] {
  return names
    .flatMap((kind) =>
      client
        .all<Deployment & StatefulSet & ReplicaSet & DaemonSet & Job>(kinds[kind])
        .filter((one) => !controllerOf(one))
        .flatMap((one) => {
          const spec = one.spec!;
          if (kind === 'Job') return [`Job: ${spec.completions} done`];
          const count = kind === 'DaemonSet' ? nodes : spec.replicas!;
          const image = kind === 'ReplicaSet' ? '' : spec.template.spec!.containers[0]!.image;
          return [...Array.from({ length: count }, () => `${kind} ${image}`), `${kind}: ${count} available`];
        }),
    )
    .sort();
}

it.each(Array.from({ length: 12 }, (_, index) => index + 1))(
  'all workloads converge to their specs under random faults (seed %i)',
  async (seed) => {
    const clock = new ManualClock(1_000_000_000);
    const client = new FakeApiClient(clock);
    seedNodes(client, nodes);
    const users = new Prng(seed);
    let writes = 0;
    let quiet = 0;
    await storm({
      seed,
      clock,
      client,
      controller: everything,
      acts: [
        ...Array.from({ length: acts }, () => () => act(client, users)),
        // Resume the Job, because a suspended one never finishes.
        () =>
          client.find(resources.jobs, { namespace, name: 'job' }) &&
          client.patch(resources.jobs, { namespace, name: 'job' }, 'merge', { spec: { suspend: false } }),
      ],
      stormyEnding: (pod, random) =>
        pod.spec?.restartPolicy === 'Never' && random.chance(0.5) ? 'Succeeded' : 'Failed',
      ending: (pod) => (pod.spec?.restartPolicy === 'Never' ? 'Succeeded' : undefined),
      isSettled: () => {
        const sent = client.calls.filter(
          ({ verb, resource }) => !['get', 'list', 'watch'].includes(verb) && resource.resource !== 'events',
        ).length;
        quiet = sent === writes && isDeepStrictEqual(present(client), wanted(client)) ? quiet + 1 : 0;
        writes = sent;
        return quiet === quietSteps;
      },
    });
    expect(present(client)).toEqual(wanted(client));
  },
);
