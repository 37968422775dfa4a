/**
 * Lists all pods and the pod templates of the built-in workload kinds, except completed Jobs. A workload may pin an
 * image by digest while it has no pod.
 */
import type { Pod, PodTemplateSpec } from '../../api/generated/types/core-v1.ts';
import { resources, type TypedObject } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';

const apps = { group: 'apps', version: 'v1' };
const batch = { group: 'batch', version: 'v1' };
const workloads = {
  Deployment: { ...apps, resource: 'deployments' },
  StatefulSet: { ...apps, resource: 'statefulsets' },
  DaemonSet: { ...apps, resource: 'daemonsets' },
  CronJob: { ...batch, resource: 'cronjobs' },
  Job: { ...batch, resource: 'jobs' },
  // Old ReplicaSets are the targets of a rollback.
  ReplicaSet: { ...apps, resource: 'replicasets' },
  ReplicationController: { group: '', version: 'v1', resource: 'replicationcontrollers' },
};

interface Workload extends TypedObject {
  readonly spec?: { template?: PodTemplateSpec; jobTemplate?: { spec?: { template?: PodTemplateSpec } } };
  readonly status?: { completionTime?: string };
}

/** A template is returned as a pod with its workload's kind and name. */
export async function listImageUsers(client: ApiClient): Promise<Pod[]> {
  const users = [...(await client.list<Pod>(resources.pods)).items];
  for (const [kind, resource] of Object.entries(workloads))
    for (const { metadata, spec, status } of (await client.list<Workload>(resource)).items) {
      const template = spec?.template ?? spec?.jobTemplate?.spec?.template;
      if (template && !status?.completionTime) users.push({ kind, metadata, spec: template.spec } as Pod);
    }
  return users;
}
