/** From API objects to what the scheduler keeps. */
import type { Node, Pod } from '../api/generated/types/core-v1.ts';
import { deviceClaimsOf } from '../api/meta/device-claims.ts';
import { toResources } from '../api/meta/pod-resources.ts';
import { toAmounts } from './cluster/amounts.ts';
import { claimsOf, readShape } from './pod-shape.ts';
import type { NodeFacts, PodInfo, PodShape } from './types.ts';

/** Shapes that are remembered: one for each workload, or for each pod that is like no other. */
const maxShapes = 10_000;

export function podKey(pod: Pod): string {
  return `${pod.metadata?.namespace ?? ''}/${pod.metadata?.name ?? ''}`;
}

/** Reads pods; identical ones get the same shape, so that what is found out about one counts for all. */
export class PodReader {
  readonly #shapes = new Map<string, PodShape>();
  readonly #isAlone: (shape: PodShape) => boolean;

  /** `isAlone`: while such a pod waits, nothing that was found out about another one counts for it. */
  constructor(isAlone: (shape: PodShape) => boolean = () => false) {
    this.#isAlone = isAlone;
  }

  read(pod: Pod): PodInfo {
    const { metadata, spec, status } = pod;
    const id = shapeId(pod);
    let shape = this.#remembered(id, () => readShape(pod, id));
    if (!spec?.nodeName && this.#isAlone(shape)) {
      const ownId = `${id} ${metadata?.uid}`;
      const common = shape;
      shape = this.#remembered(ownId, () => ({ ...common, id: ownId }));
    }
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

  #remembered(id: string, make: () => PodShape): PodShape {
    let shape = this.#shapes.get(id);
    if (!shape) {
      shape = make();
      if (this.#shapes.size >= maxShapes) this.#shapes.delete(this.#shapes.keys().next().value!);
      this.#shapes.set(id, shape);
    }
    return shape;
  }
}

/** All that a shape is made from, as text. */
function shapeId(pod: Pod): string {
  const { metadata, spec } = pod;
  const container = ({ image, resources, ports, restartPolicy }: NonNullable<Pod['spec']>['containers'][number]) => [
    image,
    resources?.requests,
    ports?.filter((port) => port.hostPort),
    restartPolicy,
  ];
  return JSON.stringify([
    metadata?.namespace,
    metadata?.labels,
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
  ]);
}

export function toPodInfo(pod: Pod): PodInfo {
  return new PodReader().read(pod);
}

/** A pod that has ended uses nothing any more. */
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
    maxPods: allocatable.get('pods') ?? Number.POSITIVE_INFINITY,
    allocatable: toAmounts(allocatable),
    images,
  };
}
