/** Finds the pods and CronJobs that may write to a claim, and explains how to stop them. */
import type { Pod, PodSpec } from '../../api/generated/types/core-v1.ts';
import { claimType, cronJobType, type Inventory, type Item, idOf, jobType, labelOf, marks } from '../model.ts';
import { isPodFinished, podSpecOf, scalableTypes, specOf } from './workloads.ts';

/** Names of the claims that some container can write to. */
function writtenClaims(spec: PodSpec | undefined): string[] {
  const containers = [
    ...(spec?.containers ?? []),
    ...(spec?.initContainers ?? []),
    ...(spec?.ephemeralContainers ?? []),
  ];
  const writable = new Set(
    containers.flatMap(({ volumeMounts = [], volumeDevices = [] }) =>
      [...volumeMounts.filter(({ readOnly }) => !readOnly), ...volumeDevices].map(({ name }) => name),
    ),
  );
  return (spec?.volumes ?? []).flatMap(({ name, persistentVolumeClaim: claim }) =>
    claim && !claim.readOnly && writable.has(name) ? [claim.claimName] : [],
  );
}

/**
 * Whether the pod may write to the claim. Pending and terminating pods count, but finished pods and helper pods do not.
 */
export function writesTo(pod: Pod, claimName: string): boolean {
  return !isPodFinished(pod) && !labelOf(pod, marks.helper) && writtenClaims(pod.spec).includes(claimName);
}

/**
 * Returns, for each claim's ID, the unfinished pods and active CronJobs that may write to it. Helper pods do not count.
 */
export function findWriters(source: Inventory): Map<string, Item[]> {
  const writers = new Map<string, Item[]>();
  const pods = source
    .ofType('pods')
    .filter(({ object }) => !isPodFinished(object as Pod) && !labelOf(object, marks.helper));
  const cronJobs = source.ofType(cronJobType).filter(({ object }) => !specOf(object).suspend);
  for (const item of [...pods, ...cronJobs])
    for (const name of writtenClaims(podSpecOf(item.type, item.object))) {
      const id = idOf(claimType, item.namespace, name);
      writers.set(id, [...(writers.get(id) ?? []), item]);
    }
  return writers;
}

export function howToStop(writer: Item, source: Inventory): string {
  const parent = source.controllerOf(writer) ?? writer;
  const isLayer = parent.type === 'replicasets.apps' && source.controllerOf(parent)?.type === 'deployments.apps';
  const workload = isLayer ? source.controllerOf(parent)! : parent;
  const what = `-n ${workload.namespace} ${workload.resource.kind.toLowerCase()}/${workload.name}`;
  const spec = specOf(workload.object);
  if (workload.type === cronJobType) return `kubectl patch ${what} -p '{"spec":{"suspend":true}}'`;
  if (workload.type === jobType || writer.object.metadata?.deletionTimestamp)
    return `wait until pod ${writer.namespace}/${writer.name} has ended`;
  if (!scalableTypes.includes(workload.type)) return `stop pod ${writer.namespace}/${writer.name}, and keep its claims`;
  const scale = `kubectl scale ${what} --replicas=0`;
  const operator = source.controllerOf(workload);
  const steps = operator ? `stop the operator of ${operator.id}, then: ${scale}` : scale;
  if (spec.persistentVolumeClaimRetentionPolicy?.whenScaled !== 'Delete') return steps;
  return `scaling ${workload.id} down DELETES its volumes: first set its persistentVolumeClaimRetentionPolicy.whenScaled to Retain`;
}
