/**
 * In-place resize of a running pod's CPU and memory: checks that the node has the resources, and applies them to the
 * containers and the pod's cgroup.
 */
import { areContainersResizing, isResizing } from './allocation.ts';
import type { CurrentPod } from './current-pod.ts';
import { checkMemoryRoom } from './memory-room.ts';
import { resourcesOnNode } from './node-policy.ts';
import type { StepOf } from './plan.ts';
import { judgeCpuResize } from './pod-cpus.ts';
import { containerResources } from './qos.ts';
import type { WantedPod } from './types.ts';

/** Updates the pod's allocation if the node has the requested resources. Does not touch the containers. */
export function considerResize(pod: CurrentPod): void {
  const news = pod.resources.consider(pod.wanted, (wanted) => judgeCpuResize(pod) ?? pod.context.judgeResize(wanted));
  if (!news) return;
  const what = summary(pod.wanted);
  if (news.verdict === 'fits') pod.event('Normal', 'ResizeStarted', `Pod resize started: ${what}`);
  else pod.event('Warning', `Resize${news.verdict}`, `Pod resize ${news.verdict}: ${what}: ${news.message}`);
}

/**
 * Applies the allocated resources to the running containers. The pod's own limits are raised first and lowered last, so
 * that they never constrain a container during the resize.
 */
export async function resizeContainers(pod: CurrentPod, containers: StepOf<'resize'>['containers']): Promise<void> {
  const { context, resources, given } = pod;
  const failedBefore = resources.state.failure;
  const { runtime, cgroups, node } = context;
  const wanted = containers.map(({ id, container }) => ({
    id,
    container,
    amounts: resourcesOnNode(containerResources(given, container, node.memoryBytes), given, container, node.policy),
  }));
  try {
    const limits = wanted.map(({ id, container, amounts }) => ({
      id,
      name: container.name,
      bytes: amounts.memoryLimitBytes,
    }));
    if (cgroups) await checkMemoryRoom(given, limits, cgroups);
    await cgroups?.widen(given);
    for (const { id, container, amounts } of wanted) {
      await runtime.updateResources(id, amounts);
      resources.note(id, container);
    }
    resources.noteFailure(undefined);
    // Stop here if other containers still have to be restarted with their new resources.
    if (areContainersResizing(given, { containers: pod.seen.containers, resources: resources.actual })) return;
    await cgroups?.apply(given);
    resources.notePodLevel();
    pod.event('Normal', 'ResizeCompleted', `Pod resize completed: ${summary(given)}`);
  } catch (error) {
    const failure = pod.failure(failedBefore, 'ResizeError', error);
    resources.noteFailure(failure);
    pod.event('Warning', 'ResizeError', `Pod resize error: ${failure.message}`);
  }
}

/**
 * Sets the pod's cgroup to its final limits after a container restart for a resize, or an agent restart. Does nothing
 * while the sandbox is not ready or a resize is in progress.
 */
export async function settleCgroup({ context, given, seen, resources }: CurrentPod): Promise<void> {
  const { sandboxes, containers } = seen;
  if (!sandboxes[0]?.ready || isResizing(given, { containers, resources: resources.actual })) return;
  await context.cgroups?.apply(given);
}

/** Describes the pod's resources for an event. */
function summary({ metadata, spec }: WantedPod): string {
  const containers = [...(spec.initContainers ?? []), ...spec.containers].map(({ name, resources }) => ({
    name,
    resources,
  }));
  return JSON.stringify({ containers, resources: spec.resources, generation: metadata.generation });
}
