/** One pod as all parts of its worker see it: what is wanted, what it was given, what the runtime has of it; and where their news go. */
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
  /** Something has changed that the worker should look at. */
  readonly changed: () => void;
  /** The newest version of the object. */
  wanted: WantedPod;
  /** The last look at the runtime. */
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

  /** The pod with the resources that the node has given to it. */
  get given(): WantedPod {
    return this.resources.given(this.wanted);
  }

  get ips(): readonly string[] {
    const isReady = this.seen.sandboxes[0]?.ready === true;
    const { hostIp, moreHostIps = [] } = this.context.node;
    return this.wanted.spec.hostNetwork && isReady ? [hostIp, ...moreHostIps] : this.seen.ips;
  }

  /** How long it may take to end when nothing else is said. */
  get graceMs(): number {
    return (this.wanted.spec.terminationGracePeriodSeconds ?? DEFAULT_GRACE_S) * 1000;
  }

  /** Between restarts of a container; undefined for the default. */
  get maxBackOffMs(): number | undefined {
    const seconds = this.context.node.policy?.maxContainerRestartSeconds;
    return seconds === undefined ? undefined : seconds * 1000;
  }

  /** For logs. */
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

  /** `container`: of the pod, whom the event is about. */
  event(type: 'Normal' | 'Warning', reason: string, message: string, container?: string): void {
    this.context.recordEvent(this.wanted, type, reason, message.slice(0, MAX_EVENT_MESSAGE_CHARS), container);
  }

  /** Something has failed, once more after `before`, and is to be tried again. */
  failure(before: Failure | undefined, reason: string, error: unknown): Failure {
    const failures = (before?.failures ?? 0) + 1;
    const { logger, clock } = this.context;
    logger.warn({ err: error, pod: this.name, reason, failures }, 'pod step failed, will be tried again');
    const message = error instanceof Error ? error.message : String(error);
    return { reason, message, failures, retryAtMs: clock.nowMs() + retryDelayMs(failures) };
  }
}
