/** Converts API objects to the scheduler's internal representation. */

import type { Node, Pod } from '../api/generated/types/core-v1.ts';
import { deviceClaimsOf } from '../api/meta/device-claims.ts';
import { toResources } from '../api/meta/pod-resources.ts';
import { sameLabels } from '../api/meta/same-labels.ts';
import { evictOldest } from '../lib/cache/evict-oldest.ts';
import { toAmounts } from './cluster/amounts.ts';
import { type FlatPod, withFlatFields } from './flat-pod.ts';
import { claimsOf, readShape, relabelled, requiredFeaturesOf, volumeImagesOf } from './pod-shape.ts';
import { resizedRequests } from './resized-requests.ts';
import type { NodeFacts, PodInfo, PodShape } from './types.ts';

// Release faf274d exports this type from here.
export type { NodeFacts };

/** The maximum number of cached shapes. Identical pods usually share one. */
const maxShapes = 10_000;

export function podKey(pod: Pod): string {
  return `${pod.metadata?.namespace ?? ''}/${pod.metadata?.name ?? ''}`;
}

/** Converts pods to PodInfo. Identical pods share a shape, so that a result computed for one applies to all. */
export class PodReader {
  readonly #shapes = new Map<string, PodShape>();
  readonly #isAlone: (shape: PodShape) => boolean;

  /** `isAlone` selects the pods that cannot reuse results of other pods while pending. Each gets its own shape. */
  constructor(isAlone: (shape: PodShape) => boolean = () => false) {
    this.#isAlone = isAlone;
  }

  /** Converts a pod. `earlier` is a bound pod's previous shape; pass it only if {@link keepsSpec} returns true. */
  read(pod: Pod, earlier?: PodShape): PodInfo {
    const { metadata, spec, status } = pod;
    const shape = earlier && !this.#isAlone(earlier) ? this.#shapeAfter(pod, earlier) : this.#shapeOf(pod);
    const gates = spec?.schedulingGates;
    return {
      key: podKey(pod),
      uid: metadata?.uid ?? '',
      namespace: shape.namespace,
      name: metadata?.name ?? '',
      nodeName: spec?.nodeName ?? '',
      priority: shape.priority,
      gates: gates?.length ? gates.map((gate) => gate.name) : [],
      startedAtMs: Date.parse(String(status?.startTime ?? metadata?.creationTimestamp ?? 0)) || 0,
      isEnding: metadata?.deletionTimestamp !== undefined,
      shape,
    };
  }

  #shapeOf(pod: Pod): PodShape {
    const id = shapeId(pod);
    const common = this.#remembered(id, () => readShape(pod, id));
    if (pod.spec?.nodeName || !this.#isAlone(common)) return common;
    const ownId = `${id} ${pod.metadata?.uid}`;
    return this.#remembered(ownId, () => ({ ...common, id: ownId }));
  }

  /** Updates the shape for changed labels. A binding adds the zone labels of the node to the pod. */
  #shapeAfter(pod: Pod, earlier: PodShape): PodShape {
    const labels = pod.metadata?.labels ?? {};
    if (sameLabels(labels, earlier.labels)) return earlier;
    const id = JSON.stringify(labels) + earlier.id.slice(earlier.id.indexOf(afterLabels));
    return this.#remembered(id, () => relabelled(earlier, pod, id));
  }

  #remembered(id: string, make: () => PodShape): PodShape {
    let shape = this.#shapes.get(id);
    if (!shape) {
      shape = make();
      this.#shapes.set(id, shape);
      evictOldest(this.#shapes, maxShapes);
    }
    return shape;
  }
}

/**
 * Whether only the pod's labels can have changed its shape, as after a binding or a status update. Other spec changes
 * increment the generation, which older API servers do not set on pods.
 */
export function keepsSpec(pod: Pod, old: Pod, shape: PodShape): boolean {
  const { metadata, spec } = pod;
  if (!metadata?.generation || metadata.generation !== old.metadata?.generation) return false;
  if (shape.isResizing || resizedRequests(pod)) return false;
  return (
    !spec?.resourceClaims?.length && metadata.ownerReferences?.find((owner) => owner.controller)?.uid === shape.ownerUid
  );
}

/** Terminates the labels in a shape ID. Compact JSON contains no newline. */
const afterLabels = '\n';

/** Serializes all inputs of a shape. */
function shapeId(pod: Pod): string {
  const { metadata, spec } = pod;
  const container = ({ image, resources, ports, restartPolicy }: NonNullable<Pod['spec']>['containers'][number]) => [
    image,
    resources?.requests,
    ports?.filter((port) => port.hostPort),
    restartPolicy,
  ];
  const resized = resizedRequests(pod);
  const rest = JSON.stringify([
    metadata?.namespace,
    metadata?.ownerReferences?.find((owner) => owner.controller)?.uid,
    spec?.schedulerName,
    spec?.priority,
    spec?.preemptionPolicy,
    spec?.containers.map(container),
    spec?.initContainers?.map(container),
    spec?.resources?.requests,
    spec?.overhead,
    spec?.nodeSelector,
    spec?.affinity,
    spec?.tolerations,
    spec?.topologySpreadConstraints,
    claimsOf(metadata?.name, spec),
    deviceClaimsOf(pod),
    requiredFeaturesOf(spec),
    volumeImagesOf(spec),
    resized && [...resized],
  ]);
  return JSON.stringify(metadata?.labels ?? {}) + afterLabels + rest;
}

/** Converts a single pod. Use a {@link PodReader} for many. */
export function toPodInfo(pod: Pod): PodInfo & FlatPod {
  return withFlatFields(new PodReader().read(pod), pod);
}

/** Whether the pod has terminated, and therefore uses no resources. */
export function isFinished(pod: Pod): boolean {
  return pod.status?.phase === 'Succeeded' || pod.status?.phase === 'Failed';
}

export function toNodeFacts({ metadata, spec, status }: Node): NodeFacts {
  const allocatable = toResources((status?.allocatable ?? status?.capacity) as Record<string, string> | undefined);
  const images = new Map<string, number>();
  for (const { names, sizeBytes } of status?.images ?? []) {
    for (const name of names ?? []) images.set(name, Number(sizeBytes ?? 0));
  }
  return {
    name: metadata?.name ?? '',
    labels: metadata?.labels ?? {},
    taints: spec?.taints ?? [],
    unschedulable: spec?.unschedulable ?? false,
    declaredFeatures: status?.declaredFeatures ?? [],
    maxPods: allocatable.get('pods') ?? Number.POSITIVE_INFINITY,
    allocatable: toAmounts(allocatable),
    images,
  };
}
