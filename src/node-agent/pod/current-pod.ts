/**
 * The state that all parts of a pod's worker share: its spec, its allocated resources and its state in the runtime.
 * Also records the pod's events.
 */
import type { Container } from '../../api/generated/types/core-v1.ts';
import { retryDelayMs } from './back-off.ts';
import type { WorkerContext } from './context.ts';
import type { FieldContext } from './fields.ts';
import { NOTHING_OBSERVED, type RuntimeObservation } from './observer.ts';
import { PodResources } from './pod-resources.ts';
import { allContainers, type Failure, type WantedPod } from './types.ts';

const DEFAULT_GRACE_S = 30;
const MAX_EVENT_MESSAGE_CHARS = 1024;

export class CurrentPod {
  readonly context: WorkerContext;
  readonly resources: PodResources;
  /** Wakes the worker. */
  readonly changed: () => void;
  /** The newest version of the Pod object that this worker has received. */
  wanted: WantedPod;
  /** The last observation of the runtime. */
  seen: RuntimeObservation = NOTHING_OBSERVED;

  constructor(pod: WantedPod, context: WorkerContext, changed: () => void) {
    this.wanted = pod;
    this.context = context;
    this.changed = changed;
    this.resources = new PodResources(pod);
  }

  get uid(): string {
    return this.wanted.metadata.uid;
  }

  /** The pod with its allocated resources in place of those in its spec. */
  get given(): WantedPod {
    return this.resources.given(this.wanted);
  }

  get ips(): readonly string[] {
    const isReady = this.seen.sandboxes[0]?.ready === true;
    const { hostIp, moreHostIps = [] } = this.context.node;
    return this.wanted.spec.hostNetwork && isReady ? [hostIp, ...moreHostIps] : this.seen.ips;
  }

  /** The pod's termination grace period. */
  get graceMs(): number {
    return (this.wanted.spec.terminationGracePeriodSeconds ?? DEFAULT_GRACE_S) * 1000;
  }

  /** The node's limit on the back-off between restarts of a container; undefined for the default. */
  get maxBackOffMs(): number | undefined {
    const seconds = this.context.node.policy?.maxContainerRestartSeconds;
    return seconds === undefined ? undefined : seconds * 1000;
  }

  /** The pod's `namespace/name`, for logs. */
  get name(): string {
    return `${this.wanted.metadata.namespace}/${this.wanted.metadata.name}`;
  }

  container(name: string): Container | undefined {
    return allContainers(this.wanted).find((container) => container.name === name);
  }

  fields(): FieldContext {
    const { name: nodeName, hostIp, moreHostIps, allocatable } = this.context.node;
    return { pod: this.given, podIps: this.ips, hostIp, moreHostIps, nodeName, allocatable };
  }

  /** `container` is the name of the container that the event is about, if any. */
  event(type: 'Normal' | 'Warning', reason: string, message: string, container?: string): void {
    this.context.recordEvent(this.wanted, type, reason, message.slice(0, MAX_EVENT_MESSAGE_CHARS), container);
  }

  /** Logs a failed step and returns its retry state. `before` is the previous failure of the same step. */
  failure(before: Failure | undefined, reason: string, error: unknown): Failure {
    const failures = (before?.failures ?? 0) + 1;
    const { logger, clock } = this.context;
    logger.warn(
      { err: error, pod: this.name, reason, failures },
      'cannot set up or resize the pod or one of its containers, will retry',
    );
    const message = error instanceof Error ? error.message : String(error);
    return { reason, message, failures, retryAtMs: clock.nowMs() + retryDelayMs(failures) };
  }
}
