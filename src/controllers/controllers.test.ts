/** Runs the controllers together on the real API server and store. The scheduler and the nodes are simulated. */
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { Deployment, ReplicaSet } from '../api/generated/types/apps-v1.ts';
import type { CronJob, Job } from '../api/generated/types/batch-v1.ts';
import type { ConfigMap, Namespace, Node, Pod, Service } from '../api/generated/types/core-v1.ts';
import { isReason } from '../api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../api/types.ts';
import { createTestApi } from '../apiserver/testing/test-api.ts';
import { InformerSet } from '../client/informer-set.ts';
import type { ApiClient, ObjectKey } from '../client/types.ts';
import { silentLogger } from '../lib/logger.ts';
import { startControllers } from './index.ts';
import { isReady } from './shared/pods.ts';
import { timestamp } from './shared/time.ts';

let client: ApiClient;
let stop: AbortController;
let watched: InformerSet;
/** The observed creations, as `CONTROLLER creates RESOURCE`. */
let writers: Set<string>;
/** The denied requests, as `CONTROLLER cannot VERB resource …`. */
let refused: Set<string>;
const silent = new Set<string>();
const web = { namespace: 'default', name: 'web' };

const accountOf = (name: string) => ({
  name: `system:serviceaccount:kube-system:${name}`,
  groups: ['system:serviceaccounts', 'system:serviceaccounts:kube-system', 'system:authenticated'],
});

/** Resolves as soon as `check` holds for the cached state. */
async function until(resource: GroupVersionResource, check: () => boolean): Promise<void> {
  const informer = watched.of(resource);
  await informer.synced;
  await new Promise<void>((resolve) => {
    const look = () => check() && resolve();
    informer.addHandler({ add: look, update: look, delete: look });
    look();
  });
}
const cached = <T extends TypedObject>(resource: GroupVersionResource, key: ObjectKey) =>
  watched.of<T>(resource).get(key.namespace ? `${key.namespace}/${key.name}` : key.name);

/**
 * Simulates a scheduler and two nodes. Pods are bound and started immediately, and deleted pods are stopped. Nodes in
 * `silent` do nothing.
 */
function playNodes(): void {
  let next = 0;
  const work = async (pod: Pod) => {
    const { namespace, name, uid } = pod.metadata!;
    const key = { namespace, name: name! };
    const node = pod.spec?.nodeName;
    if (!node) {
      const reachable = ['n1', 'n2'].filter((candidate) => !silent.has(candidate));
      await client.bind({ ...key, uid }, reachable[next++ % reachable.length]!);
    } else if (silent.has(node)) return;
    else if (pod.metadata?.deletionTimestamp) await client.delete(resources.pods, key, { gracePeriodSeconds: 0 });
    else if (!isReady(pod)) {
      const conditions = [{ type: 'Ready', status: 'True', lastTransitionTime: timestamp(Date.now()) }];
      await client.patch(resources.pods, key, 'strategic', { status: { phase: 'Running', conditions } }, 'status');
    } else if (pod.spec?.restartPolicy === 'Never' && pod.status?.phase === 'Running') {
      await client.patch(resources.pods, key, 'strategic', { status: { phase: 'Succeeded' } }, 'status');
    }
  };
  const run = (pod: Pod) =>
    void work(pod).catch((error: unknown) => {
      if (!isReason(error, 'NotFound') && !isReason(error, 'Conflict')) throw error;
    });
  watched.of<Pod>(resources.pods).addHandler({ add: run, update: run });
}

beforeEach(async () => {
  const optionalKinds = { mutatingAdmissionPolicies: true };
  const testApi = await createTestApi({ ...optionalKinds, policy: true });
  ({ client } = testApi);
  stop = new AbortController();
  silent.clear();
  watched = new InformerSet({ client, signal: stop.signal, logger: silentLogger });
  playNodes();
  const lastSeen = async (nodes: string[]) => nodes.map((node) => (silent.has(node) ? 60_000 : 0));
  writers = new Set();
  refused = new Set();
  const manager = testApi.clientFor({ name: 'system:kube-controller-manager', groups: ['system:authenticated'] });
  // Returns a client with only the permissions that the controller has in a stock cluster, and records its creations
  // and denied requests.
  const clientOf = (name: string): ApiClient =>
    new Proxy(name === 'tokens-controller' ? manager : testApi.clientFor(accountOf(name)), {
      get:
        (target, verb: keyof ApiClient) =>
        (resource: GroupVersionResource, ...rest: never[]) => {
          if (verb === 'create' || verb === 'createCopies') writers.add(`${name} creates ${resource.resource}`);
          const answer = (target[verb] as (...args: unknown[]) => unknown).call(target, resource, ...rest);
          if (answer instanceof Promise)
            answer.catch((error: unknown) => {
              const what = / cannot .* in API group "[^"]*"/.exec(String(error))?.[0];
              if (isReason(error, 'Forbidden') && what) refused.add(name + what);
            });
          return answer;
        },
    });
  await startControllers(
    { client: manager, clientOf, term: 1, signal: stop.signal },
    {
      nodeLifecycle: { lastSeen, graceMs: 400, evictionMs: 0 },
      network: { podCidr: '10.244.0.0/16', nodeCidrMaskSize: 24 },
      caPem: 'PEM',
      optionalKinds,
    },
    silentLogger,
  );
  for (const name of ['n1', 'n2']) {
    await client.create<Node>(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata: { name } });
    const conditions = [{ type: 'Ready', status: 'True' }];
    await client.patch(resources.nodes, { name }, 'strategic', { status: { conditions } }, 'status');
  }
});
afterEach(() => {
  stop.abort();
  expect([...refused]).toEqual([]);
});

const deployment = (replicas: number, image: string): Deployment => ({
  apiVersion: 'apps/v1',
  kind: 'Deployment',
  metadata: { ...web },
  spec: {
    replicas,
    selector: { matchLabels: { app: 'web' } },
    strategy: { rollingUpdate: { maxUnavailable: 0, maxSurge: 1 } },
    template: { metadata: { labels: { app: 'web' } }, spec: { containers: [{ name: 'main', image }] } },
  },
});
/**
 * Returns a check for a completed rollout. `since` is the resourceVersion of the test's last change, which a stale
 * cache may not show yet.
 */
const isRolledOut =
  (replicas: number, since = '0') =>
  () => {
    const { status, metadata, spec } = cached<Deployment>(resources.deployments, web) ?? {};
    return (
      Number(metadata?.resourceVersion) >= Number(since) &&
      status?.observedGeneration === metadata?.generation &&
      spec?.replicas === replicas &&
      [status?.replicas, status?.updatedReplicas, status?.availableReplicas].every((count) => count === replicas) &&
      status?.conditions?.find(({ type }) => type === 'Progressing')?.reason === 'NewReplicaSetAvailable'
    );
  };

it('assigns pod CIDRs to nodes, removes their initial taints, and creates the default objects of a namespace', async () => {
  await client.create<Namespace>(resources.namespaces, {
    apiVersion: 'v1',
    kind: 'Namespace',
    metadata: { name: 'team' },
  });
  await until(
    resources.configMaps,
    () => cached(resources.configMaps, { namespace: 'team', name: 'kube-root-ca.crt' }) !== undefined,
  );
  await until(
    resources.serviceAccounts,
    () => cached(resources.serviceAccounts, { namespace: 'team', name: 'default' }) !== undefined,
  );
  await until(resources.nodes, () =>
    ['n1', 'n2'].every((name) => cached<Node>(resources.nodes, { name })?.spec?.podCIDR),
  );
  await until(resources.nodes, () =>
    ['n1', 'n2'].every((name) => !cached<Node>(resources.nodes, { name })?.spec?.taints?.length),
  );
});

it('rolls out, updates, rolls back and scales a Deployment, survives a dead node, and cleans up after its deletion', async () => {
  const ready = () =>
    watched
      .of<Pod>(resources.pods)
      .list()
      .filter((pod) => isReady(pod) && !pod.metadata?.deletionTimestamp);
  await client.create(resources.deployments, deployment(4, 'v1'));
  await until(resources.deployments, isRolledOut(4));
  expect([...writers]).toEqual(
    expect.arrayContaining(['deployment-controller creates replicasets', 'replicaset-controller creates pods']),
  );
  let fewest = 4;
  let isWatching = true;
  const look = () => {
    if (isWatching) fewest = Math.min(fewest, ready().length);
  };
  watched.of<Pod>(resources.pods).addHandler({ add: look, update: look, delete: look });
  const image = (value: string) => ({ spec: { template: { spec: { containers: [{ name: 'main', image: value }] } } } });
  for (const value of ['v2', 'v1']) {
    const { metadata } = await client.patch(resources.deployments, web, 'strategic', image(value));
    await until(resources.deployments, isRolledOut(4, metadata?.resourceVersion));
  }
  isWatching = false;
  expect(fewest).toBe(4);
  expect((await client.list<ReplicaSet>(resources.replicaSets)).items).toHaveLength(2);

  const scale = await client.patch(resources.deployments, web, 'merge', { spec: { replicas: 20 } }, 'scale');
  await until(resources.deployments, isRolledOut(20, scale.metadata?.resourceVersion));

  silent.add('n1');
  const onDead = () =>
    watched
      .of<Pod>(resources.pods)
      .list()
      .filter((pod) => pod.spec?.nodeName === 'n1');
  await until(resources.pods, () => ready().filter((pod) => pod.spec?.nodeName === 'n2').length === 20);
  expect(onDead().every((pod) => pod.metadata?.deletionTimestamp)).toBe(true);
  silent.clear();
  for (const { metadata } of onDead())
    await client.delete(resources.pods, { namespace: 'default', name: metadata!.name! }, { gracePeriodSeconds: 0 });
  await until(resources.pods, () => watched.of<Pod>(resources.pods).size === 20);

  await client.delete(resources.deployments, web, { propagationPolicy: 'Foreground' });
  await until(resources.deployments, () => cached(resources.deployments, web) === undefined);
  expect((await client.list(resources.pods)).items).toEqual([]);
  expect((await client.list(resources.replicaSets)).items).toEqual([]);
});

it('deletes an object whose owner is gone, even of a kind that is disabled by default', async () => {
  const group = 'admissionregistration.k8s.io';
  const bindings = { group, version: 'v1beta1', resource: 'mutatingadmissionpolicybindings' };
  const ownerReferences = [{ apiVersion: 'v1', kind: 'Node', name: 'gone', uid: 'u' }];
  await client.create(bindings, {
    apiVersion: `${group}/v1beta1`,
    kind: 'MutatingAdmissionPolicyBinding',
    metadata: { name: 'b', ownerReferences },
    spec: { policyName: 'p' },
  } as TypedObject);
  await until(bindings, () => cached(bindings, { name: 'b' }) === undefined);
});

it('deletes cluster-scoped objects owned by a deleted namespace', async () => {
  const roles = { group: 'rbac.authorization.k8s.io', version: 'v1', resource: 'clusterroles' };
  const tenant = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'tenant' } };
  const { metadata } = await client.create<Namespace>(resources.namespaces, tenant);
  const owner = { apiVersion: 'v1', kind: 'Namespace', name: 'tenant', uid: metadata!.uid! };
  const role = { apiVersion: 'rbac.authorization.k8s.io/v1', kind: 'ClusterRole', rules: [] };
  await client.create(roles, { ...role, metadata: { name: 'tenant', ownerReferences: [owner] } } as TypedObject);
  await client.delete(resources.namespaces, { name: 'tenant' });
  await until(roles, () => cached(roles, { name: 'tenant' }) === undefined);
});

it('stops writing once the desired state is reached', async () => {
  const spec = { selector: { app: 'web' }, ports: [{ port: 80 }] };
  await client.create<Service>(resources.services, { apiVersion: 'v1', kind: 'Service', metadata: { ...web }, spec });
  await client.create(resources.deployments, deployment(3, 'v1'));
  await until(resources.deployments, isRolledOut(3));
  const revision = async () => (await client.list(resources.namespaces)).resourceVersion;
  let before: string;
  let turns = 0;
  do {
    before = await revision();
    for (let turn = 0; turn < 300; turn++) await new Promise((resolve) => setImmediate(resolve));
    expect(++turns).toBeLessThan(50);
  } while ((await revision()) !== before);
});

it("keeps a Deployment's revision annotation once it is set", async () => {
  const seen: string[] = [];
  watched.of<Deployment>(resources.deployments).addHandler({
    update: ({ metadata }) => seen.push(Object.keys(metadata?.annotations ?? {}).join()),
  });
  await client.create(resources.deployments, deployment(1, 'v1'));
  await until(resources.deployments, isRolledOut(1));
  expect(seen.slice(seen.findIndex((keys) => keys !== ''))).not.toContain('');
});

it('empties and removes a terminating namespace', async () => {
  const team = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'team' } } satisfies Namespace;
  await client.create<Namespace>(resources.namespaces, team);
  const wanted = deployment(3, 'v1');
  await client.create(resources.deployments, { ...wanted, metadata: { name: 'web', namespace: 'team' } });
  const object: ConfigMap = { apiVersion: 'v1', kind: 'ConfigMap', metadata: { name: 'a', namespace: 'team' } };
  await client.create(resources.configMaps, object);
  await until(resources.pods, () => watched.of<Pod>(resources.pods).list().filter(isReady).length === 3);
  await client.delete(resources.namespaces, { name: 'team' });
  await until(resources.namespaces, () => cached(resources.namespaces, { name: 'team' }) === undefined);
  expect((await client.list(resources.pods)).items).toEqual([]);
});

it('runs a DaemonSet, a StatefulSet, a Job and a CronJob until each reports the expected status', async () => {
  const app = { app: 'x' };
  const template = (restartPolicy?: string) => ({
    metadata: { labels: app },
    spec: { restartPolicy, containers: [{ name: 'main', image: 'v1' }] },
  });
  const create = (group: string, resource: string, kind: string, spec: object) => {
    const object = { apiVersion: `${group}/v1`, kind, metadata: { ...web }, spec };
    return client.create({ group, version: 'v1', resource }, object as TypedObject);
  };
  const isDone = (group: string, resource: string, expected: object) => {
    const gvr = { group, version: 'v1', resource };
    return until(gvr, () => {
      const { status = {} } = (cached(gvr, web) ?? {}) as { status?: Record<string, unknown> };
      return Object.entries(expected).every(([field, value]) => status[field] === value);
    });
  };
  const sets = { selector: { matchLabels: app }, template: template() };
  await create('apps', 'daemonsets', 'DaemonSet', sets);
  await isDone('apps', 'daemonsets', { numberAvailable: 2, updatedNumberScheduled: 2, observedGeneration: 1 });
  await client.delete({ group: 'apps', version: 'v1', resource: 'daemonsets' }, web);
  const volumeClaimTemplates = [
    {
      metadata: { name: 'data' },
      spec: { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Mi' } } },
    },
  ];
  await create('apps', 'statefulsets', 'StatefulSet', { ...sets, replicas: 3, serviceName: 'x', volumeClaimTemplates });
  await isDone('apps', 'statefulsets', { availableReplicas: 3, currentReplicas: 3, updatedReplicas: 3 });
  const job = { completions: 5, parallelism: 2, completionMode: 'Indexed', template: template('Never') };
  await create('batch', 'jobs', 'Job', job);
  await isDone('batch', 'jobs', { succeeded: 5, completedIndexes: '0-4', active: undefined, ready: 0 });
  await until({ group: 'batch', version: 'v1', resource: 'jobs' }, () => {
    const { status } = (cached({ group: 'batch', version: 'v1', resource: 'jobs' }, web) ?? {}) as Job;
    return status?.conditions?.some(({ type }) => type === 'Complete') === true;
  });
  await create('batch', 'cronjobs', 'CronJob', {
    schedule: '@every 1s',
    successfulJobsHistoryLimit: 0,
    jobTemplate: { spec: { template: template('Never') } },
  });
  const cronJobs = { group: 'batch', version: 'v1', resource: 'cronjobs' };
  await until(cronJobs, () => (cached(cronJobs, web) as CronJob | undefined)?.status?.lastSuccessfulTime !== undefined);
  // Deleting the CronJob also deletes the pods of its Jobs.
  await client.delete(cronJobs, web);
  const ofJobs = ({ metadata }: Pod) => metadata?.labels?.['job-name']?.startsWith('web-');
  await until(resources.pods, () => !watched.of<Pod>(resources.pods).list().some(ofJobs));
});

it('deletes a namespace that has running Jobs', async () => {
  const namespace = { apiVersion: 'v1', kind: 'Namespace', metadata: { name: 'team' } };
  await client.create<Namespace>(resources.namespaces, namespace);
  const template = { spec: { restartPolicy: 'OnFailure', containers: [{ name: 'main', image: 'v1' }] } };
  const job = { apiVersion: 'batch/v1', kind: 'Job', metadata: { name: 'work', namespace: 'team' } };
  await client.create<Job>(resources.jobs, { ...job, spec: { parallelism: 3, template } });
  await until(resources.pods, () => watched.of<Pod>(resources.pods).byNamespace('team').filter(isReady).length === 3);
  await client.delete(resources.namespaces, { name: 'team' });
  await until(resources.namespaces, () => cached(resources.namespaces, { name: 'team' }) === undefined);
});
