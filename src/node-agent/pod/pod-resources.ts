/** Tracks one pod's resources: those allocated, those that its containers actually have, and a pending resize. */
import type { Container, ResourceRequirements } from '../../api/generated/types/core-v1.ts';
import {
  type Allocation,
  asksForResize,
  effectiveResources,
  POD_LEVEL,
  type ResizeVerdict,
  reportedAllocation,
  wantedAllocation,
  withAllocation,
} from './allocation.ts';
import { reportedPodLevel } from './pod-level.ts';
import type { Failure, ResizeState, WantedPod } from './types.ts';

export class PodResources {
  #allocation: Allocation;
  readonly #actual = new Map<string, ResourceRequirements>();
  #pending: ResizeState['pending'];
  #failure: Failure | undefined;
  #given: { readonly pod: WantedPod; readonly given: WantedPod } | undefined;

  constructor(pod: WantedPod) {
    this.#allocation = reportedAllocation(pod);
    const podLevel = reportedPodLevel(pod, 'actual');
    this.#actual.set(POD_LEVEL, podLevel);
    const { initContainerStatuses = [], containerStatuses = [] } = pod.status ?? {};
    for (const { containerID, resources } of [...initContainerStatuses, ...containerStatuses]) {
      if (containerID && resources)
        this.#actual.set(containerID.slice(containerID.indexOf('://') + 3), effectiveResources(resources, podLevel));
    }
  }

  /** Returns the pod with its allocated resources. */
  given(pod: WantedPod): WantedPod {
    if (this.#given?.pod !== pod) this.#given = { pod, given: withAllocation(pod, this.#allocation) };
    return this.#given.given;
  }

  /** The resources in effect, by container ID, with the pod-level resources under {@link POD_LEVEL}. */
  get actual(): ReadonlyMap<string, ResourceRequirements> {
    return this.#actual;
  }

  get state(): ResizeState {
    return { pending: this.#pending, failure: this.#failure };
  }

  /**
   * If the spec requests a resize, judges it, and updates the allocation if it fits. Returns the verdict, unless there
   * is no resize or the verdict repeats the pending one.
   */
  consider(pod: WantedPod, judge: (pod: WantedPod) => ResizeVerdict): ResizeVerdict | undefined {
    if (!asksForResize(pod, this.#allocation)) {
      this.#pending = undefined;
      return undefined;
    }
    const verdict = judge(pod);
    if (verdict.verdict === 'fits') {
      this.#allocation = wantedAllocation(pod);
      this.#given = undefined;
      this.#pending = undefined;
      this.#failure = undefined;
      return verdict;
    }
    const before = this.#pending;
    this.#pending = { reason: verdict.verdict, message: verdict.message };
    return before?.reason === verdict.verdict && before.message === verdict.message ? undefined : verdict;
  }

  /** Records that the container runs with these resources. */
  note(containerId: string, { resources = {} }: Container): void {
    this.#actual.set(containerId, effectiveResources(resources, this.#allocation.get(POD_LEVEL)));
  }

  /** Records that the pod's cgroup has the allocated pod-level resources. */
  notePodLevel(): void {
    this.#actual.set(POD_LEVEL, this.#allocation.get(POD_LEVEL) ?? {});
  }

  /** Forgets the containers that no longer exist. */
  keepOnly(containerIds: ReadonlySet<string>): void {
    for (const id of this.#actual.keys()) if (id !== POD_LEVEL && !containerIds.has(id)) this.#actual.delete(id);
  }

  noteFailure(failure: Failure | undefined): void {
    this.#failure = failure;
  }
}
