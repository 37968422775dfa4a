/**
 * Creates Event objects. A repeated event increments its count, and is sent again only at counts 2, 4, 8 and so on, so
 * that a probe that fails for a day does not fill the Raft log. Recent events are kept in a bounded cache.
 */

import type { KubernetesObject, TypedObject } from '../api/types.ts';
import { evictOldest } from '../lib/cache/evict-oldest.ts';
import { EventIds } from '../lib/event-id.ts';
import type { WantedPod } from './pod/types.ts';

/** Kubernetes' own cache has 4096 entries. */
const MAX_REMEMBERED = 4096;

interface EventObject {
  /** Default: v1. */
  readonly apiVersion?: string;
  readonly kind: string;
  readonly name: string;
  readonly namespace?: string;
  readonly uid: string;
  readonly resourceVersion?: string;
  readonly fieldPath?: string;
}

interface EventText {
  readonly type: 'Normal' | 'Warning';
  readonly reason: string;
  readonly message: string;
  readonly nowMs: number;
}

export class EventRecorder {
  readonly #nodeName: string;
  readonly #send: (event: KubernetesObject) => void;
  readonly #known = new Map<string, { first: string; id: string; count: number }>();
  readonly #ids = new EventIds();

  constructor(nodeName: string, send: (event: KubernetesObject) => void) {
    this.#nodeName = nodeName;
    this.#send = send;
  }

  podEvent(
    pod: WantedPod,
    type: 'Normal' | 'Warning',
    reason: string,
    message: string,
    nowMs: number,
    container?: string,
  ): void {
    const { name, namespace, uid, resourceVersion } = pod.metadata;
    const fieldPath = container === undefined ? undefined : fieldPathOf(pod, container);
    const more = { ...(resourceVersion && { resourceVersion }), ...(fieldPath && { fieldPath }) };
    this.#record({ kind: 'Pod', name, namespace, uid, ...more }, namespace, { type, reason, message, nowMs });
  }

  /** Records an event about the node. Events about cluster-scoped objects go to the `default` namespace. */
  nodeEvent(type: 'Normal' | 'Warning', reason: string, message: string, nowMs: number): void {
    const name = this.#nodeName;
    // Like kubelet, uses the node's name as its UID in events.
    this.#record({ kind: 'Node', name, uid: name }, 'default', { type, reason, message, nowMs });
  }

  /**
   * Records a warning about a namespaced object that this node cannot serve. The object must have `apiVersion` and
   * `kind`.
   */
  objectWarning(
    { apiVersion = 'v1', kind = '', metadata }: TypedObject,
    reason: string,
    message: string,
    nowMs: number,
  ): void {
    const { name = '', namespace = 'default', uid = '' } = metadata ?? {};
    this.#record({ apiVersion, kind, name, namespace, uid }, namespace, { type: 'Warning', reason, message, nowMs });
  }

  #record(object: EventObject, namespace: string, { type, reason, message, nowMs }: EventText): void {
    const { name, uid, fieldPath } = object;
    const key = [uid, fieldPath, type, reason, message].join('\0');
    const now = `${new Date(nowMs).toISOString().slice(0, 19)}Z`;
    const before = this.#known.get(key);
    const entry = {
      first: before?.first ?? now,
      id: before?.id ?? this.#ids.next(nowMs),
      count: (before?.count ?? 0) + 1,
    };
    this.#known.delete(key);
    this.#known.set(key, entry);
    evictOldest(this.#known, MAX_REMEMBERED);
    if ((entry.count & (entry.count - 1)) !== 0) return;
    this.#send({
      apiVersion: 'v1',
      kind: 'Event',
      // A repeat reuses the name, so that the master updates the existing Event.
      metadata: { name: `${name}.${entry.id}`, namespace },
      involvedObject: { apiVersion: 'v1', ...object },
      reason,
      message,
      type,
      source: { component: 'kubelet', host: this.#nodeName },
      reportingComponent: 'kubelet',
      reportingInstance: this.#nodeName,
      firstTimestamp: entry.first,
      lastTimestamp: now,
      eventTime: null,
      count: entry.count,
    });
  }
}

/** Returns a path such as `spec.containers{web}`, or undefined if the pod has no such container. */
function fieldPathOf({ spec }: WantedPod, container: string): string | undefined {
  const lists = ['containers', 'initContainers', 'ephemeralContainers'] as const;
  const list = lists.find((one) => spec[one]?.some(({ name }) => name === container));
  return list && `spec.${list}{${container}}`;
}
