/** Kubernetes' "PodTopologyLabels": copies a node's zone and region labels to the pods that are assigned to it. */
import { type KubernetesObject, resources } from '../../api/types.ts';
import type { KeyValue, Store } from '../../store/types.ts';
import type { HeldObjects } from '../held-objects.ts';
import { objectKey } from '../keys.ts';
import { decodeNeeded, recordOf } from '../object-record.ts';
import { isAbout } from './scope.ts';
import type { AdmissionPlugin } from './types.ts';

const copied = ['topology.kubernetes.io/zone', 'topology.kubernetes.io/region'];

export function topologyLabels(store: Pick<Store, 'get'>, held?: HeldObjects): AdmissionPlugin {
  function labelsOf(name: string, item: KeyValue): Readonly<Record<string, string>> {
    const node = held?.at(resources.nodes, { name }, item.modRevision) ?? decodeNeeded(recordOf(item), () => true);
    const labels = node.metadata?.labels ?? {};
    const own: Record<string, string> = {};
    for (const label of copied) if (Object.hasOwn(labels, label)) own[label] = labels[label]!;
    return own;
  }

  return {
    name: 'PodTopologyLabels',
    treatsAlike: () => true,
    handles: (scope) =>
      isAbout(scope, resources.pods) &&
      scope.operation === 'CREATE' &&
      (scope.subresource === undefined || scope.subresource === 'binding'),
    mutate({ object, subresource }) {
      const nodeName = subresource === undefined ? nodeOfPod(object) : nodeOfBinding(object);
      const node = nodeName && store.get(objectKey(resources.nodes, undefined, nodeName));
      if (!node || !object) return;
      const own = labelsOf(nodeName, node);
      if (Object.keys(own).length === 0) return;
      object.metadata = { ...object.metadata, labels: { ...object.metadata?.labels, ...own } };
    },
  };
}

function nodeOfPod(object: KubernetesObject | undefined): string | undefined {
  return (object?.spec as { nodeName?: string } | undefined)?.nodeName;
}

function nodeOfBinding(object: KubernetesObject | undefined): string | undefined {
  const { kind, name } = (object?.target ?? {}) as { kind?: string; name?: string };
  return kind === 'Node' ? name : undefined;
}
