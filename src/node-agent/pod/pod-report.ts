/** Computes one pod's status and reports its changes to the masters, skipping some intermediate states of a start. */
import type { PodStatus } from '../../api/generated/types/core-v1.ts';
import { whileHoldingDevices, withDeviceHealth } from '../devices/status.ts';
import { podStarts } from '../stats/agent-metrics.ts';
import type { CurrentPod } from './current-pod.ts';
import type { Step } from './plan.ts';
import { podStatus } from './status.ts';
import type { Ending, ObservedPod } from './types.ts';

export interface Finding {
  readonly observed: ObservedPod;
  readonly ending: Ending | undefined;
  readonly next: Step;
  readonly hasRecursiveReadOnly: boolean;
}

export class PodReport {
  readonly #pod: CurrentPod;
  readonly #arrivedMs = performance.now();
  /** Whether the pod is in its first start on this node, and has not reached the phase Running yet. */
  #isStarting: boolean;
  #status: PodStatus | undefined;
  #told = '';

  constructor(pod: CurrentPod) {
    this.#pod = pod;
    this.#status = pod.wanted.status;
    // A pod with a start time has run on this node before.
    this.#isStarting = this.#status?.startTime === undefined;
  }

  get isStarting(): boolean {
    return this.#isStarting;
  }

  /** The last computed status; initially the one in the Pod object. */
  get status(): PodStatus | undefined {
    return this.#status;
  }

  /** Whether `update` has produced a status to report, even if it was not sent because the pod was no longer wanted. */
  get hasTold(): boolean {
    return this.#told !== '';
  }

  /**
   * Recomputes the status, and sends it if needed. `isWanted` is false once the masters no longer know the pod; its
   * status is then not sent.
   */
  update({ observed, ending, next, hasRecursiveReadOnly }: Finding, isWanted: boolean): void {
    const { given, wanted, context } = this.#pod;
    const before = this.#status;
    const isQuiet = isStartingUp(observed, next, this.hasTold);
    // Skips the computation: nothing would be sent, and no container exists whose state it must record.
    if (isQuiet && this.hasTold && this.#isStarting && observed.containers.length === 0) return;
    let status = podStatus({
      pod: given,
      observed,
      // A lost volume lease stops the pod only temporarily, so the pod is not reported as terminating.
      ending: ending?.kind === 'no-lease' ? undefined : ending,
      isLeased: context.volumeLeases?.has(wanted.metadata.uid) === true,
      previous: before,
      hostIp: context.node.hostIp,
      moreHostIps: context.node.moreHostIps,
      nowMs: context.clock.nowMs(),
      maxBackOffMs: this.#pod.maxBackOffMs,
      hasRecursiveReadOnly,
    });
    if (context.devices) status = withDeviceHealth(status, before, wanted, context.devices);
    if (context.devices?.holds(wanted.metadata.uid)) status = whileHoldingDevices(status, before?.phase);
    this.#status = status;
    if (this.#isStarting && status.phase === 'Running') {
      this.#isStarting = false;
      podStarts.observe((performance.now() - this.#arrivedMs) / 1000);
    }
    if (isQuiet) return;
    const text = JSON.stringify(status);
    if (text === this.#told) return;
    const canWait = ending?.kind === 'gone' && newsOf(text) === newsOf(this.#told);
    this.#told = text;
    this.#recordBackOffs(before, status);
    if (isWanted) context.publish(wanted, status, canWait);
  }

  #recordBackOffs(before: PodStatus | undefined, after: PodStatus): void {
    const { namespace, name: podName, uid } = this.#pod.wanted.metadata;
    const known = new Set(namesInBackOff(before));
    for (const name of namesInBackOff(after)) {
      if (known.has(name)) continue;
      const where = `container ${name} in pod ${podName}_${namespace}(${uid})`;
      this.#pod.event('Warning', 'BackOff', `Back-off restarting failed ${where}`, name);
    }
  }
}

/** Returns a JSON status without its `observedGeneration` values. */
function newsOf(status: string): string {
  return status.replaceAll(/"observedGeneration":\d+/g, '');
}

function namesInBackOff(status: PodStatus | undefined): string[] {
  const containers = [...(status?.initContainerStatuses ?? []), ...(status?.containerStatuses ?? [])];
  return containers.filter(({ state }) => state?.waiting?.reason === 'CrashLoopBackOff').map(({ name }) => name);
}

/**
 * Whether the pod is between the steps of a start in which no container has exited, where no status update is needed.
 * The agent reports ContainerCreating while the sandbox is created, and the IPs once a container runs. More writes
 * would only slow the start.
 */
function isStartingUp({ containers }: ObservedPod, next: Step, isTold: boolean): boolean {
  if (next.do === 'prepare-volumes') return !isTold;
  const isNext = next.do === 'create-sandbox' || next.do === 'ensure-image' || next.do === 'start-container';
  return isTold && isNext && containers.every(({ state }) => state !== 'exited');
}
