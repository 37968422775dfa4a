/** The objects that users create. Names are reused on purpose. */
import type { PodSpec, PodTemplateSpec } from '../../../src/api/generated/types/core-v1.ts';
import { type GroupVersionResource, type KubernetesObject, resources } from '../../../src/api/types.ts';
import type { Prng } from '../../../src/lib/prng.ts';
import { driverName } from '../node/storage-driver.ts';

export type Manifest = readonly [GroupVersionResource, KubernetesObject];

export const namespaces = ['blue', 'green'];
export const repairTaint = 'example.com/repair';
/** How long pods tolerate a not-ready or unreachable node, and {@link repairTaint}. */
export const tolerationSeconds = 20;

export const widgets = { group: 'example.com', version: 'v1', resource: 'widgets' };
export const definitions = { group: 'apiextensions.k8s.io', version: 'v1', resource: 'customresourcedefinitions' };

export const widgetDefinition: Manifest = [
  definitions,
  {
    metadata: { name: 'widgets.example.com' },
    spec: {
      group: widgets.group,
      scope: 'Namespaced',
      names: { plural: 'widgets', kind: 'Widget' },
      versions: [{ name: 'v1', served: true, storage: true, schema: { openAPIV3Schema: { type: 'object' } } }],
    },
  },
];

export const storageClass = (prng: Prng): Manifest => [
  resources.storageClasses,
  {
    metadata: { name: 'disks' },
    provisioner: driverName,
    volumeBindingMode: prng.pick(['Immediate', 'WaitForFirstConsumer']),
  },
];

const claimSpec = {
  storageClassName: 'disks',
  accessModes: ['ReadWriteOnce'],
  resources: { requests: { storage: '1Gi' } },
};

function template(app: string, container: object = {}, spec: Partial<PodSpec> = {}): PodTemplateSpec {
  const taints = ['node.kubernetes.io/not-ready', 'node.kubernetes.io/unreachable', repairTaint];
  return {
    metadata: { labels: { app } },
    spec: {
      containers: [{ name: 'main', image: `${app}:0`, ...container }],
      automountServiceAccountToken: false,
      tolerations: taints.map((key) => ({ key, operator: 'Exists', effect: 'NoExecute', tolerationSeconds })),
      ...spec,
    },
  };
}

function workload(resource: GroupVersionResource, name: string, spec: object): Manifest {
  const selector = { matchLabels: { app: name } };
  return [resource, { metadata: { name }, spec: { selector, template: template(name), ...spec } }];
}

/** A budget that lets one of three pods be evicted. */
function budget(name: string, prng: Prng): Manifest {
  const limit = prng.pick([
    { minAvailable: 2 },
    { minAvailable: '60%' },
    { maxUnavailable: 1 },
    { maxUnavailable: '25%' },
  ]);
  const spec = { selector: { matchLabels: { app: name } }, ...limit };
  return [resources.podDisruptionBudgets, { metadata: { name }, spec }];
}

function statefulSet(name: string, prng: Prng, spec: object): Manifest {
  const podManagementPolicy = prng.pick(['OrderedReady', 'Parallel']);
  return workload(resources.statefulSets, name, { replicas: 2, serviceName: name, podManagementPolicy, ...spec });
}

const recreate = { type: 'Recreate' };

export const workloads: Readonly<Record<string, (prng: Prng) => readonly Manifest[]>> = {
  web: (prng) => [
    workload(resources.deployments, 'web', { replicas: 3 }),
    [resources.services, { metadata: { name: 'web' }, spec: { selector: { app: 'web' }, ports: [{ port: 80 }] } }],
    budget('web', prng),
  ],
  db: (prng) => [
    statefulSet('db', prng, {
      volumeClaimTemplates: [{ metadata: { name: 'data' }, spec: claimSpec }],
      persistentVolumeClaimRetentionPolicy: {
        whenDeleted: prng.pick(['Retain', 'Delete']),
        whenScaled: prng.pick(['Retain', 'Delete']),
      },
    }),
  ],
  queue: (prng) => [statefulSet('queue', prng, { replicas: 3 }), budget('queue', prng)],
  /** A Deployment whose pods request one CPU each, so that two of them fill a node. */
  big: () => [
    workload(resources.deployments, 'big', {
      replicas: 5,
      strategy: recreate,
      template: template('big', { resources: { requests: { cpu: '1' } } }),
    }),
  ],
  /**
   * A Deployment with one ReadWriteOnce volume. A replacement pod may request the volume while the old pod still has
   * it.
   */
  wiki: () => [
    [resources.persistentVolumeClaims, { metadata: { name: 'wiki' }, spec: claimSpec }],
    workload(resources.deployments, 'wiki', {
      replicas: 1,
      strategy: recreate,
      template: template('wiki', {}, { volumes: [{ name: 'data', persistentVolumeClaim: { claimName: 'wiki' } }] }),
    }),
  ],
  agent: () => [workload(resources.daemonSets, 'agent', {})],
  batch(prng) {
    const pod = template('batch', { command: ['sleep', String(prng.pick([2, 12, 25]))] }, { restartPolicy: 'Never' });
    const spec = { completions: 4, parallelism: 2, backoffLimit: 2, template: pod };
    return [[resources.jobs, { metadata: { name: 'batch' }, spec }]];
  },
  widget: () => [[widgets, { apiVersion: 'example.com/v1', kind: 'Widget', metadata: { name: 'widget' } }]],
};

/** Returns the objects of one workload, with the given grace period in its pod template. */
export function manifestsOf(name: string, prng: Prng, graceSeconds: number): readonly Manifest[] {
  const manifests = workloads[name]!(prng);
  for (const [, { spec }] of manifests) {
    const pod = (spec as { template?: PodTemplateSpec } | undefined)?.template?.spec;
    if (pod) pod.terminationGracePeriodSeconds = graceSeconds;
  }
  return manifests;
}
