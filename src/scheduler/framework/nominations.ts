/**
 * Tracks the pods that are nominated for a node, usually because others were preempted for them. Their capacity is
 * reserved against pods of lower or equal priority until they are placed or the nomination is cleared.
 */
import type { PodInfo, PodShape } from '../types.ts';

export interface NominationHandlers {
  set(pod: PodInfo, nodeName: string): void;
  ended(pod: PodInfo, nodeName: string): void;
}

export class Nominations {
  readonly #byKey = new Map<string, { readonly pod: PodInfo; readonly nodeName: string }>();
  readonly #byNode = new Map<string, Map<string, PodInfo>>();
  readonly #byShape = new Map<PodShape, Map<string, PodInfo>>();
  readonly #handlers: NominationHandlers | undefined;

  constructor(handlers?: NominationHandlers) {
    this.#handlers = handlers;
  }

  /** Replaces the pod's nomination. An empty `nodeName` clears it. */
  set(pod: PodInfo, nodeName: string): void {
    const known = this.#byKey.get(pod.key);
    if (known?.nodeName === nodeName && known.pod.shape === pod.shape) return;
    this.delete(pod.key);
    if (nodeName === '') return;
    this.#byKey.set(pod.key, { pod, nodeName });
    enter(this.#byNode, nodeName, pod);
    enter(this.#byShape, pod.shape, pod);
    this.#handlers?.set(pod, nodeName);
  }

  delete(key: string): void {
    const known = this.#byKey.get(key);
    if (!known) return;
    this.#byKey.delete(key);
    leave(this.#byNode, known.nodeName, key);
    leave(this.#byShape, known.pod.shape, key);
    this.#handlers?.ended(known.pod, known.nodeName);
  }

  nodeOf(key: string): string | undefined {
    return this.#byKey.get(key)?.nodeName;
  }

  get isEmpty(): boolean {
    return this.#byKey.size === 0;
  }

  countOf(shape: PodShape): number {
    return this.#byShape.get(shape)?.size ?? 0;
  }

  /**
   * Returns the nominated pods that take precedence over `pod` on that node. Identical pods take precedence in
   * nomination order; otherwise they could block each other.
   */
  ahead(pod: PodInfo, nodeName: string): readonly PodInfo[] {
    const pods = this.#byNode.get(nodeName);
    if (!pods) return [];
    const all = [...pods.values()];
    const own = all.findIndex(({ key }) => key === pod.key);
    const isBehind = (other: PodInfo, index: number) =>
      index === own || (own >= 0 && index > own && other.shape === pod.shape);
    return all.filter((other, index) => other.priority >= pod.priority && !isBehind(other, index));
  }
}

function enter<Group>(groups: Map<Group, Map<string, PodInfo>>, group: Group, pod: PodInfo): void {
  groups.set(group, (groups.get(group) ?? new Map<string, PodInfo>()).set(pod.key, pod));
}

function leave<Group>(groups: Map<Group, Map<string, PodInfo>>, group: Group, key: string): void {
  const pods = groups.get(group);
  if (pods?.delete(key) && pods.size === 0) groups.delete(group);
}
