/** Counts `kubelet_terminated_containers_total` from the statuses that the agent reports. */
import type { ContainerStateTerminated, PodStatus } from '../../api/generated/types/core-v1.ts';
import { metrics } from '../../lib/metrics/registry.ts';
import type { WantedPod } from '../pod/types.ts';

const terminations = metrics.counter({
  name: 'kubelet_terminated_containers_total',
  help: 'Containers that have terminated.',
  labels: ['container_type', 'exit_code', 'reason'],
});

export class TerminationCounter {
  /** The terminations in each pod's last status, by pod UID. */
  readonly #counted = new Map<string, ReadonlyMap<string, unknown>>();

  /** Counts new terminations. Those already in the pod's stored status were counted by a previous agent process. */
  note(pod: WantedPod, status: PodStatus): void {
    const before = this.#counted.get(pod.metadata.uid) ?? terminatedIn(pod.status ?? {});
    const now = terminatedIn(status);
    for (const [key, [type, { exitCode, reason = '' }]] of now)
      if (!before.has(key)) terminations.with(type, String(exitCode), reason).add();
    this.#counted.set(pod.metadata.uid, now);
  }

  forget(podUid: string): void {
    this.#counted.delete(podUid);
  }
}

/**
 * Returns the terminations in a status, by container ID. Includes `lastState`, because a container that restarts at
 * once appears only there.
 */
function terminatedIn(status: PodStatus): Map<string, readonly [string, ContainerStateTerminated]> {
  const lists = {
    container: status.containerStatuses,
    init_container: status.initContainerStatuses,
    ephemeral_container: status.ephemeralContainerStatuses,
  };
  const found = new Map<string, readonly [string, ContainerStateTerminated]>();
  for (const [type, statuses = []] of Object.entries(lists))
    for (const { name, state, lastState } of statuses)
      for (const terminated of [state?.terminated, lastState?.terminated])
        if (terminated) found.set(terminated.containerID ?? name, [type, terminated]);
  return found;
}
