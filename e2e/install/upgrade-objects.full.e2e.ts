/**
 * Upgrades a cluster of an earlier release, which serves Kubernetes 1.35, one master at a time. The cluster has objects
 * of most kinds.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join, resolve } from 'node:path';
import { afterAll, beforeAll, describe, expect, test } from 'vitest';
import type { ResourceDefinition } from '../../src/api/definition.ts';
import type { Pod } from '../../src/api/generated/types/core-v1.ts';
import { createKindRegistry } from '../../src/api/registry.ts';
import { type Schema, SchemaSet } from '../../src/api/schema/schema.ts';
import { apiVersionOf, type KubernetesObject, resources } from '../../src/api/types.ts';
import { HttpClient } from '../../src/client/http-client.ts';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { readYaml } from '../../src/lib/yaml/index.ts';
import { Cluster, type Member, waitFor } from '../support/cluster.ts';
import { hasRelease, Release } from '../support/released.ts';

const released = '8b724f9';
const fixtures = resolve(import.meta.dirname, '../api/every-kind');
const namespace = 'every-kind';
/**
 * The kinds whose fixtures are skipped, because they would make the cluster call addresses or pull images that do not
 * exist.
 */
const unusedFixtures = /^(Pod|Node|APIService|\w+WebhookConfiguration)$/;
const of = (group: string, resource: string) => ({ group, version: 'v1', resource });
const drivers = of('storage.k8s.io', 'csidrivers');
const taintRules = of('resource.k8s.io', 'devicetaintrules');
const taintRule = { metadata: { name: 'new' }, spec: { taint: { key: 'k', effect: 'NoSchedule' } } };
const newDriver = { metadata: { name: 'new.test' }, spec: { preventPodSchedulingIfMissing: true } };

describe.skipIf(!hasRelease(released))(`an upgrade from ${released}`, () => {
  let cluster: Cluster;
  let old: Release;
  let oldSchemas: SchemaSet;
  let oldKinds: ResourceDefinition[];
  let masters: Member[];
  let before: KubernetesObject[];
  const created: KubernetesObject[] = [];
  const clients: HttpClient[] = [];

  function clientOf({ address, ports }: Member): HttpClient {
    const client = new HttpClient({ ...loadKubeconfig(cluster.kubeconfig), server: `https://${address}:${ports.api}` });
    clients.push(client);
    return client;
  }

  async function everything(master: Member): Promise<KubernetesObject[]> {
    const client = clientOf(master);
    const kinds = oldKinds.filter((kind) => kind.verbs.includes('list') && kind.kind !== 'Event' && !kind.stored);
    const lists = kinds.map(async (kind) => {
      // After the upgrade, lists v1 in place of v1beta1, which is disabled before the upgrade.
      const isUpgraded = kind.version === 'v1beta1' && before !== undefined;
      const { items } = await client.list<KubernetesObject>({ ...kind, version: isUpgraded ? 'v1' : kind.version });
      return items.map((item) => ({ ...item, apiVersion: apiVersionOf(kind), kind: kind.kind }));
    });
    return (await Promise.all(lists)).flat();
  }

  /** Returns the paths of the fields in `value` that the released version's schemas lack. */
  function unknownFields(value: unknown, schema: Schema, path: string): string[] {
    const { properties, items, additionalProperties } = oldSchemas.resolve(schema);
    if (value === null || typeof value !== 'object') return [];
    return Object.entries(value).flatMap(([field, child]) => {
      const inner = items ?? properties?.[field] ?? additionalProperties;
      if (inner) return unknownFields(child, inner, `${path}.${field}`);
      return properties ? [`${path}.${field}`] : [];
    });
  }

  async function createFixtures(client: HttpClient): Promise<void> {
    const files = readdirSync(fixtures).filter((name) => name.endsWith('.yaml'));
    for (const text of files.flatMap((name) => readFileSync(join(fixtures, name), 'utf8').split(/^---$/m))) {
      const object = readYaml(text) as KubernetesObject;
      const kind = oldKinds.find(
        (one) => one.kind === object?.kind && (apiVersionOf(one) === object.apiVersion || one.version === 'v1beta1'),
      );
      if (!kind || unusedFixtures.test(kind.kind)) continue;
      const metadata = { ...object.metadata, ...(kind.namespaced && { namespace }) };
      created.push(await client.create(kind, { ...object, apiVersion: apiVersionOf(kind), metadata }));
    }
  }

  /**
   * Sets `revisionHistoryLimit` on the test's Deployments, StatefulSets and DaemonSets, and waits until their
   * controllers have acted on the change. The pod templates stay the same.
   */
  async function touchWorkloads(revisionHistoryLimit: number): Promise<void> {
    const client = clientOf(masters[0]!);
    for (const kind of ['deployments', 'statefulsets', 'daemonsets'].map((name) => of('apps', name))) {
      for (const { metadata } of (await client.list(kind)).items) {
        const key = { namespace: metadata?.namespace, name: metadata!.name! };
        if (![namespace, 'default'].includes(key.namespace!)) continue;
        await client.patch(kind, key, 'merge', { spec: { revisionHistoryLimit } });
        await waitFor(`the controller of ${kind.resource} ${key.name}`, async () => {
          const { metadata: now, status } = await client.get<KubernetesObject>(kind, key);
          return (status as { observedGeneration?: number }).observedGeneration === now?.generation;
        });
      }
    }
  }

  beforeAll(async () => {
    cluster = new Cluster();
    old = new Release(released);
    oldSchemas = new SchemaSet(JSON.parse(readFileSync(join(old.folder, 'src/api/generated/schemas.json'), 'utf8')));
    const { definitions } = createKindRegistry({ mutatingAdmissionPolicies: true });
    oldKinds = definitions.filter((kind) => oldSchemas.definitionOfKind(apiVersionOf(kind), kind.kind));
    const config = join(old.folder, 'api-server.json');
    writeFileSync(config, '{"mutatingAdmissionPolicies": true}');
    await old.run(cluster.dir, 'up', '--workers', '1', '--apiserver-config', config);
    const members = (await cluster.status()).members.filter(({ kind }) => kind === 'master');
    masters = members.toSorted((a, b) => Number(a.leader ?? false) - Number(b.leader ?? false));
    await cluster.kubectl(`create namespace ${namespace}`);
    // A quota of zero pods lets the fixtures' workloads get revisions, but no pods.
    await cluster.kubectl(`-n ${namespace} create quota no-pods --hard=pods=0`);
    await createFixtures(clientOf(masters[0]!));
    for (const kind of ['Deployment', 'StatefulSet', 'DaemonSet']) {
      await cluster.kubectl('apply -f -', workload(kind));
      await cluster.kubectl(`rollout status ${kind}/${kind.toLowerCase()} --timeout=90s`);
    }
    await touchWorkloads(5);
    before = await everything(masters[0]!);
    const file = join(cluster.dir, 'cluster.json');
    writeFileSync(file, readFileSync(file, 'utf8').replace(/("mutatingAdmissionPolicies": *)true/, '$1false'));
  }, 400_000);

  afterAll(async () => {
    for (const client of clients) client.close();
    await cluster?.destroy();
    old?.remove();
  });

  test('while one master runs the old release, no kind or field that it does not know is stored', async () => {
    // Upgrades the leader second, so that the new version's controllers run while one master is still old.
    const [first, last, leader] = masters as [Member, Member, Member];
    await cluster.must('restart', first.name);
    await cluster.must('restart', leader.name);
    if ((await cluster.leader()).name === last.name) await old.run(cluster.dir, 'restart', last.name);
    const client = clientOf(first);
    await expect(client.create(taintRules, taintRule)).rejects.toThrow('trimast upgrade');
    await expect(client.create(drivers, newDriver)).rejects.toThrow('trimast upgrade');
    await client.create(drivers, { metadata: { name: 'plain.test' }, spec: {} } as KubernetesObject);
    const name = (await client.list(resources.nodes)).items[0]!.metadata!.name!;
    const status = { nodeInfo: { runningInUserNamespace: false } };
    await client.patch(resources.nodes, { name }, 'merge', { status }, 'status');
    await client.create(of('storage.k8s.io', 'csinodes'), {
      metadata: { name: 'plain' },
      spec: { drivers: [] },
    } as KubernetesObject);
    await touchWorkloads(6);
    const unknown = (await everything(first)).flatMap((object) => {
      const schema = oldSchemas.definitionOfKind(object.apiVersion!, object.kind!)!;
      return unknownFields(object, { $ref: schema }, nameOf(object));
    });
    expect(unknown).toEqual([]);
    // Checks that the old master can still update an object that the new masters wrote.
    await clientOf(last).patch(of('apps', 'statefulsets'), { namespace: 'default', name: 'statefulset' }, 'merge', {
      metadata: { annotations: { by: 'old' } },
    });
  }, 400_000);

  test('after the upgrade, the new kinds work, existing objects are intact, and no workload was rolled out or restarted', async () => {
    await cluster.must('upgrade');
    const client = clientOf(masters[0]!);
    await client.create(taintRules, taintRule);
    expect(await client.create(drivers, newDriver)).toMatchObject(newDriver);
    await touchWorkloads(7);
    const after = await everything(masters[0]!);
    const byUid = new Map(after.map((object) => [object.metadata?.uid, object]));
    // Skips the kinds whose objects expire, and the APIService of the disabled version, which is removed.
    const lasting = before
      .filter(({ kind }) => !['Job', 'Lease', 'CertificateSigningRequest'].includes(kind!))
      .filter(({ metadata }) => metadata?.name !== 'v1beta1.admissionregistration.k8s.io');
    expect(lasting.filter(({ metadata }) => !byUid.has(metadata?.uid)).map(nameOf)).toEqual([]);
    expect(created.length).toBeGreaterThan(30);
    for (const object of lasting.filter(({ metadata }) => created.some((one) => one.metadata?.uid === metadata?.uid)))
      expect(byUid.get(object.metadata?.uid), nameOf(object)).toMatchObject(contentOf(object));
    expect(revisionsOf(after)).toEqual(revisionsOf(before));
    expect(containersOf(before).length).toBeGreaterThanOrEqual(3);
    expect(containersOf(after)).toEqual(containersOf(before));
    const binding = after.find(({ kind }) => kind === 'MutatingAdmissionPolicyBinding');
    expect(binding?.metadata?.annotations).toHaveProperty(['trimast.io/inactive']);
    await client.get(of('rbac.authorization.k8s.io', 'clusterroles'), {
      name: 'system:cluster-trust-bundle-discovery',
    });
  }, 400_000);
});

function nameOf({ kind, metadata }: KubernetesObject): string {
  return `${kind}/${metadata?.namespace ?? ''}/${metadata?.name}`;
}

/**
 * Returns the object without its status, its metadata other than labels, and `revisionHistoryLimit`, which the test
 * changes.
 */
function contentOf({ status: _, metadata, spec, ...rest }: KubernetesObject): object {
  const { revisionHistoryLimit: __, ...kept } = (spec ?? {}) as Record<string, unknown>;
  return { ...rest, ...(spec ? { spec: kept } : {}), metadata: metadata?.labels ? { labels: metadata.labels } : {} };
}

function revisionsOf(objects: readonly KubernetesObject[]): string[] {
  return objects.filter(({ kind }) => kind === 'ReplicaSet' || kind === 'ControllerRevision').map(nameOf);
}

function containersOf(objects: readonly KubernetesObject[]): string[] {
  return (objects.filter(({ kind }) => kind === 'Pod') as Pod[]).flatMap(({ metadata, status }) =>
    (status?.containerStatuses ?? []).map((one) => `${metadata?.name} ${one.containerID} ${one.restartCount}`),
  );
}

function workload(kind: string): string {
  const name = kind.toLowerCase();
  return `
apiVersion: apps/v1
kind: ${kind}
metadata: {name: ${name}}
spec:
  selector: {matchLabels: {app: ${name}}}
  template:
    metadata: {labels: {app: ${name}}}
    spec:
      containers:
        - name: web
          image: trimast.local/busybox
          command: [httpd, -f, -p, '8080']
          resources: {requests: {cpu: 10m}, limits: {memory: 64Mi}}
          livenessProbe: {tcpSocket: {port: 8080}, timeoutSeconds: 10}
          volumeMounts: [{name: scratch, mountPath: /scratch}]
      volumes: [{name: scratch, emptyDir: {}}]
`;
}
