/**
 * Checks that a healthy node is never declared lost, and that a taint evicts a pod only after the pod's toleration time
 * has elapsed.
 */
import type { Node, Pod } from '../../../src/api/generated/types/core-v1.ts';
import { resources } from '../../../src/api/types.ts';
import { describe, isReady, readinessOf, startsDeletion } from '../objects.ts';
import { repairTaint, tolerationSeconds } from '../users/manifests.ts';
import type { World } from '../world.ts';

const sampleMs = 500;
/**
 * How long before the end of the toleration time an eviction is accepted. This allows for rounding, and for a change in
 * another node's readiness that is not written yet.
 */
const slackMs = 5_000;
/** An eviction that was decided because of a taint may be committed up to this long after the taint was removed. */
const inFlightMs = 20_000;
/** The time that agents may take to reconnect after a fault. */
const recoveryMs = 20_000;

interface Tainted {
  /** How long the node has had the taint. Time in which no node was ready counts only for the repair taint. */
  countedMs: number;
  seenMs: number;
}

export function checkEvictions(world: World): void {
  const { history, events, nemesis, requests } = world;
  /** The most recent period of each NoExecute taint, by node name and taint key. */
  const taints = new Map<string, Map<string, Tainted>>();

  function sample(): void {
    const { nodes } = history;
    const hasReadyNode = nodes.some(isReady);
    for (const { metadata, spec } of nodes) {
      const known = taints.get(metadata!.name!) ?? new Map<string, Tainted>();
      taints.set(metadata!.name!, known);
      for (const { key, effect } of spec?.taints ?? []) {
        if (effect !== 'NoExecute') continue;
        const last = known.get(key);
        const tainted = last && events.nowMs - last.seenMs < inFlightMs ? last : { countedMs: 0, seenMs: events.nowMs };
        if (hasReadyNode || key === repairTaint) tainted.countedMs += Math.min(sampleMs, events.nowMs - tainted.seenMs);
        tainted.seenMs = events.nowMs;
        known.set(key, tainted);
      }
    }
  }
  world.every(sampleMs, sample);

  history.on<Node>(resources.nodes, ({ before, after }) => {
    sample();
    if (!before || !after || !isReady(before) || readinessOf(after) !== 'Unknown') return;
    const hosts = [world.machine(after.metadata!.name!)!, ...world.masters];
    if (hosts.every((host) => nemesis.isHealthy(host, recoveryMs)))
      world.violation('healthy node', `${describe(after)} is declared lost, although it reaches a quorum of masters`);
  });

  history.on<Pod>(resources.pods, (change) => {
    if (!startsDeletion(change) || requests.deleters(change.key).join() !== 'node-controller') return;
    const pod = change.before!;
    const recent = [...(taints.get(pod.spec!.nodeName!) ?? [])].filter(
      ([, { seenMs }]) => events.nowMs - seenMs < inFlightMs,
    );
    const isDue = ([key, { countedMs }]: [string, Tainted]) =>
      countedMs >= tolerationSeconds * 1_000 - slackMs || !pod.spec?.tolerations?.some((one) => one.key === key);
    if (recent.some(isDue)) return;
    const counted = recent.map(([key, { countedMs }]) => `${key} for ${Math.round(countedMs)} ms`).join(', ');
    world.violation('toleration', `${describe(pod)} is evicted, but its node has had ${counted || 'no taint'}`);
  });
}
