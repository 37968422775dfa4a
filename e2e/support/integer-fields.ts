/**
 * Lists the integer fields of the kinds in `workloadKinds` from their schemas, and builds objects that set a given
 * field together with the fields that it depends on.
 */
import { builtInSchemas, type Schema, specialTypes } from '../../src/api/schema/schema.ts';
import { apiVersionOf, type GroupVersionResource, type KubernetesObject, resources } from '../../src/api/types.ts';

type Tree = Record<string, unknown>;

export const maxInt32 = 2 ** 31 - 1;
const schemas = builtInSchemas();

export const workloadKinds: Readonly<Record<string, GroupVersionResource>> = {
  Pod: resources.pods,
  ReplicationController: resources.replicationControllers,
  ReplicaSet: resources.replicaSets,
  Deployment: resources.deployments,
  StatefulSet: resources.statefulSets,
  DaemonSet: resources.daemonSets,
  Job: resources.jobs,
  CronJob: resources.cronJobs,
  PodDisruptionBudget: resources.podDisruptionBudgets,
  HorizontalPodAutoscaler: { group: 'autoscaling', version: 'v2', resource: 'horizontalpodautoscalers' },
};

const schemaOf = (kind: string) => schemas.get(schemas.definitionOfKind(apiVersionOf(workloadKinds[kind]!), kind)!);

/**
 * Returns the paths of a kind's integer and int-or-string fields. A path omits list indexes and refers to each list's
 * first item.
 */
export function integerFields(kind: string): string[][] {
  const walk = (schema: Schema, path: string[]): string[][] => {
    if (schema.type === 'integer' || schema.$ref === specialTypes.intOrString) return [path];
    const { items, properties = {} } = schemas.resolve(schema);
    return items ? walk(items, path) : Object.entries(properties).flatMap(([name, one]) => walk(one, [...path, name]));
  };
  return walk(schemaOf(kind), []);
}

export function workload(kind: string, name: string, more: Tree = {}): KubernetesObject {
  const labels = { app: name };
  const pod = { containers: [{ name: 'main', image: 'busybox' }] };
  const template = { metadata: { labels }, spec: pod };
  const selector = { matchLabels: labels };
  const job = { template: { spec: { ...pod, restartPolicy: 'Never' } } };
  const specs: Record<string, Tree> = {
    Pod: pod,
    ReplicationController: { selector: labels, template },
    Job: job,
    CronJob: { schedule: '* * * * *', concurrencyPolicy: 'Forbid', jobTemplate: { spec: job } },
    PodDisruptionBudget: { selector: { matchLabels: { app: 'target' } } },
    HorizontalPodAutoscaler: {
      maxReplicas: maxInt32,
      scaleTargetRef: { apiVersion: 'apps/v1', kind: 'Deployment', name: 'target' },
    },
  };
  const spec = { ...(specs[kind] ?? { selector, template }), ...more };
  return { apiVersion: apiVersionOf(workloadKinds[kind]!), kind, metadata: { namespace: 'default', name }, spec };
}

const claim = { accessModes: ['ReadWriteOnce'], resources: { requests: { storage: '1Gi' } } };
const indexed = { completionMode: 'Indexed', completions: maxInt32 };

/** Sibling fields that validation requires beyond the schema. Each pattern matches the path up to the field. */
const siblings: readonly [RegExp, Tree][] = [
  [/initContainers\.\w+$/, { image: 'busybox', restartPolicy: 'Always' }],
  [/Probe\.\w+(Seconds|Threshold)$/, { exec: { command: ['true'] } }],
  [/restartPolicyRules$/, { restartPolicy: 'Never' }],
  [/exitCodes$/, { action: 'Restart' }],
  [/onExitCodes$/, { action: 'Ignore' }],
  [/xitCodes\.values$/, { operator: 'In' }],
  [/tolerationSeconds$/, { operator: 'Exists', effect: 'NoExecute' }],
  [/downwardAPI\.items\.mode$/, { fieldRef: { fieldPath: 'metadata.name' } }],
  [/(configMap|sources\.secret)\.\w+$/, { name: 'a' }],
  [/volumes\.secret\.\w+$/, { secretName: 'a' }],
  [/fc\.lun$/, { targetWWNs: ['a'] }],
  [/iscsi\.lun$/, { iqn: 'iqn.2026-01.com.example:a' }],
  [/podCertificate\.\w+$/, { signerName: 'example.com/a', keyType: 'ED25519', credentialBundlePath: 'a' }],
  [/volumeClaimTemplates?\.metadata$/, { spec: claim }],
  [/volumeClaimTemplates\.metadata\.\w+$/, { name: 'a' }],
  [/(backoffLimitPerIndex|maxFailedIndexes)$/, { ...indexed, backoffLimitPerIndex: 1, maxFailedIndexes: 1 }],
  [/successPolicy$/, indexed],
  [/updateStrategy\.rollingUpdate\.maxSurge$/, { maxUnavailable: 0 }],
  [/policies\.\w+$/, { type: 'Pods' }],
  [/target\.averageUtilization$/, { type: 'Utilization' }],
  [/etrics\.resource$/, { type: 'Resource' }],
  [/etrics\.containerResource$/, { type: 'ContainerResource' }],
  [/containerResource\.target$/, { name: 'cpu' }],
  [/^status\.ready$/, { active: maxInt32 }],
  [/^status\.conditions\./, { status: 'True', lastTransitionTime: '2026-01-01T00:00:00Z' }],
  [/^status\.\w+Replicas$/, { replicas: maxInt32, readyReplicas: maxInt32 }],
];

/** Returns a placeholder value for the schema. An object gets only its required fields, and a list gets one item. */
function minimal(schema: Schema): unknown {
  if (schema.type === 'integer' || schema.$ref === specialTypes.intOrString) return 1;
  const { type, items, required = [], properties = {}, enum: values } = schemas.resolve(schema);
  if (items) return [minimal(items)];
  if (type === 'string') return values?.[0] ?? 'a';
  return type === 'boolean' || Object.fromEntries(required.map((name) => [name, minimal(properties[name]!)]));
}

export function withField(object: KubernetesObject, path: readonly string[], value: unknown): KubernetesObject {
  const set = (schema: Schema, present: unknown, depth: number): unknown => {
    const { items, properties } = schemas.resolve(schema);
    if (items) return [set(items, (present as unknown[] | undefined)?.[0], depth)];
    const name = path[depth];
    if (name === undefined) return value;
    const tree = { ...((present ?? minimal(schema)) as Tree) };
    for (const [pattern, more] of siblings)
      if (pattern.test(path.slice(0, depth + 1).join('.'))) Object.assign(tree, more);
    return { ...tree, [name]: set(properties![name]!, tree[name], depth + 1) };
  };
  return set(schemaOf(object.kind!), object, 0) as KubernetesObject;
}
