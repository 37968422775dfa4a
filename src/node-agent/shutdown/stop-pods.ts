/**
 * Stops all containers of a node as the deletion of their pods would: preStop hook, SIGTERM, grace period, SIGKILL. The
 * pods are not deleted, and their restart policy applies when the node starts again. The caller must stop the pod
 * workers first.
 */
import type { Clock } from '../../lib/clock.ts';
import { stopContainer } from '../pod/stop-container.ts';
import type { Runtime, RuntimeContainer } from '../runtime/runtime.ts';
import { markInterrupted } from './interrupted.ts';
import { stopOrder, stopTermsOf } from './stop-terms.ts';

const progressMs = 5_000;
/**
 * The cap on critical pods' grace periods is at least this, however long the other pods took, unless `maxGraceMs` is
 * lower.
 */
const criticalGraceMs = 30_000;

export interface StopPodsOptions {
  readonly runtime: Runtime;
  readonly clock: Clock;
  /** The agent's pods directory. Absent if the pods will not start on this node again. */
  readonly podsRoot?: string | undefined;
  /** The address for the hooks of hostNetwork pods. */
  readonly nodeAddress?: string | undefined;
  /** Caps the pods' grace periods. */
  readonly maxGraceMs?: number | undefined;
  /**
   * Called every few seconds with the pods that are being stopped, as `namespace/name`, and the time until the last of
   * their grace periods ends.
   */
  readonly onWaiting?: ((pods: readonly string[], leftMs: number) => void) | undefined;
  readonly onProblem: (pod: string, message: string) => void;
}

/** Resolves to the number of pods that were running. @throws RuntimeError when the pods cannot be listed */
export async function stopPods(options: StopPodsOptions): Promise<number> {
  const { runtime, clock, maxGraceMs = Number.POSITIVE_INFINITY } = options;
  const pods = await runningPods(runtime);
  const deadlines = new Map<string, number>();
  const report = () => {
    options.onWaiting?.([...deadlines.keys()], Math.max(0, ...[...deadlines.values()].map(leftUntil)));
    cancel = clock.setTimer(progressMs, report);
  };
  const leftUntil = (deadlineMs: number) => Math.max(0, deadlineMs - clock.monotonicMs());
  let cancel = clock.setTimer(progressMs / 5, report);
  const endMs = clock.monotonicMs() + maxGraceMs;
  for (const areCritical of [false, true]) {
    const limitMs = Math.max(leftUntil(endMs), Math.min(maxGraceMs, criticalGraceMs));
    const stop = async (pod: RunningPod) => {
      const deadlineMs = clock.monotonicMs() + Math.min(limitMs, stopTermsOf(pod.containers[0]!).graceSeconds * 1000);
      deadlines.set(pod.name, deadlineMs);
      for (const group of stopOrder(pod.containers))
        await Promise.all(group.map((container) => stopOne(options, pod, container, leftUntil(deadlineMs))));
      deadlines.delete(pod.name);
    };
    await Promise.all(
      pods.filter(({ containers }) => stopTermsOf(containers[0]!).isCritical === areCritical).map(stop),
    );
  }
  cancel();
  return pods.length;
}

interface RunningPod {
  readonly name: string;
  readonly containers: readonly RuntimeContainer[];
}

async function runningPods(runtime: Runtime): Promise<RunningPod[]> {
  const { sandboxes, containers } = await runtime.list();
  const running = await Promise.all(
    containers.filter(({ state }) => state === 'running').map(({ id }) => runtime.containerStatus(id)),
  );
  return [...Map.groupBy(running, ({ podUid }) => podUid)].map(([uid, containers]) => {
    const pod = sandboxes.find((sandbox) => sandbox.pod.uid === uid)?.pod;
    return { name: pod ? `${pod.namespace}/${pod.name}` : uid, containers };
  });
}

/** Stops one container. Never rejects, so that one failure does not cut short the grace period of other containers. */
async function stopOne(options: StopPodsOptions, pod: RunningPod, running: RuntimeContainer, graceMs: number) {
  const { runtime, clock, podsRoot } = options;
  const problem = (message: string) => options.onProblem(pod.name, `container ${running.name}: ${message}`);
  const failed = ({ message }: Error) => problem(message);
  if (podsRoot !== undefined) await markInterrupted(podsRoot, running).catch(failed);
  const { container } = stopTermsOf(running);
  const ips = container ? await runtime.sandboxIps(running.sandboxId).catch(() => []) : [];
  // The runtime has no IP for a hostNetwork pod.
  const target = { runtime, containerId: running.id, container, podIp: ips[0] ?? options.nodeAddress ?? '' };
  const onHookFailure = (reason: string) => problem(`preStop hook failed: ${reason}`);
  await stopContainer({ target, graceMs, clock, onHookFailure }).catch(failed);
}
