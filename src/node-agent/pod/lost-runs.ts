/**
 * Reconstructs containers that have run according to the pod's status but that the runtime no longer knows, for example
 * after its state was wiped. This keeps run-once containers from running again. Pure.
 */
import type { ContainerStatus, PodStatus } from '../../api/generated/types/core-v1.ts';
import type { RuntimeContainer } from '../runtime/runtime.ts';
import { shouldRestart } from './restart.ts';
import { newestOf, type WantedPod } from './types.ts';

/** The status that kubelet reports for a container whose exit was not observed. */
const unseenEnd = {
  exitCode: 137,
  reason: 'ContainerStatusUnknown',
  message: 'The container could not be located when the pod was terminated',
};

/**
 * Returns an exited container for each init or regular container that has run according to `status`, is missing from
 * `containers`, and must not be restarted.
 */
export function lostRuns(
  pod: WantedPod,
  status: PodStatus | undefined,
  containers: readonly RuntimeContainer[],
): RuntimeContainer[] {
  const { initContainers = [], containers: regular, restartPolicy } = pod.spec;
  const { initContainerStatuses = [], containerStatuses = [] } = status ?? {};
  const reported = [...initContainerStatuses, ...containerStatuses];
  const lost: RuntimeContainer[] = [];
  for (const [specs, kind] of [
    [initContainers, 'init'],
    [regular, 'regular'],
  ] as const) {
    for (const container of specs) {
      const last = reported.find(({ name }) => name === container.name);
      if (!last?.containerID || newestOf(containers, container.name)) continue;
      const run = asRun(last, pod.metadata.uid);
      if (run && !shouldRestart(container, restartPolicy, run.exitCode, kind)) lost.push(run);
    }
  }
  return lost;
}

function asRun(status: ContainerStatus, podUid: string): RuntimeContainer | undefined {
  const { terminated, running } = status.state ?? {};
  if (!terminated && !running) return undefined;
  const startedAtMs = Date.parse(terminated?.startedAt ?? running?.startedAt ?? '') || 0;
  return {
    id: status.containerID!.replace(/^.*:\/\//, ''),
    name: status.name,
    podUid,
    attempt: status.restartCount,
    sandboxId: '',
    state: 'exited',
    createdAtMs: startedAtMs,
    startedAtMs,
    finishedAtMs: Date.parse(terminated?.finishedAt ?? '') || startedAtMs,
    exitCode: terminated?.exitCode ?? unseenEnd.exitCode,
    reason: terminated?.reason ?? unseenEnd.reason,
    message: terminated ? (terminated.message ?? '') : unseenEnd.message,
    image: status.image,
    imageId: status.imageID,
    annotations: {},
    logPath: '',
  };
}
