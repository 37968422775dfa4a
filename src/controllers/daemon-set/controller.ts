/** Keeps one pod of each DaemonSet on every eligible node, and rolls out changes to the pod template. */

import { isDeepStrictEqual } from 'node:util';
import type { DaemonSet } from '../../api/generated/types/apps-v1.ts';
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { type Change, ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { awaitCaches } from '../runtime/evidence.ts';
import { selects } from '../shared/label-selector.ts';
import { claim, isDeleting } from '../shared/owners.ts';
import { isFinished } from '../shared/pods.ts';
import { FailureBackoff } from '../workloads/failure-backoff.ts';
import { PodControl } from '../workloads/pod-control.ts';
import { RevisionHistory } from '../workloads/revision-history.ts';
import { hashOf, revisionHashLabel } from '../workloads/revisions.ts';
import { generationLabel, nodeOf, podForNode } from './placement.ts';
import { planDaemonSet } from './plan.ts';

const workers = 8;
const failureBaseMs = 1_000;
const failureMaxMs = 15 * 60_000;

export function daemonSetController(context: ControllerContext): Runnable {
  const loop = new ControlLoop<DaemonSet>(context, { resource: resources.daemonSets, kind: 'DaemonSet' });
  const isSelected = ({ spec }: DaemonSet, { metadata }: Pod) => selects(spec?.selector, metadata?.labels);
  const pods = loop.owns<Pod>(resources.pods, isSelected);
  const nodes = loop.watches<Node>(resources.nodes, (change) => (mayMatter(change) ? loop.objects.list() : []));
  const control = new PodControl(pods, loop.recorder);
  const history = new RevisionHistory(loop);
  const failures = new FailureBackoff(failureBaseMs, failureMaxMs);

  return loop.runs(workers, async (daemonSet) => {
    if (isDeleting(daemonSet)) return undefined;
    const revisions = await history.settle(daemonSet);
    if (!revisions) return undefined;
    const hash = hashOf(revisions.present);
    const claimed = claim(daemonSet, pods.candidates(daemonSet), (pod) => isSelected(daemonSet, pod));
    // Every DaemonSet counts its template generations from 1, so an orphan's generation says nothing about this one.
    await pods.changeHands(daemonSet, claimed, [generationLabel]);
    // The watch events for adopted pods requeue the DaemonSet.
    if (claimed.adopt.length > 0) return undefined;
    const own = claimed.owned;
    const { nowMs } = loop;
    const failureKey = (node: string) => `${daemonSet.metadata?.uid} ${node}`;
    const retryInMs = (node: string) => failures.remainingMs(failureKey(node), nowMs);
    const planNow = () => planDaemonSet({ daemonSet, nodes: nodes.list(), pods: own, hash, nowMs, retryInMs });
    let plan = planNow();
    if (plan.delete.length > 0) {
      // Wait for the node cache before deleting pods. If nodes were labeled just before the selector changed, a stale
      // cache would cause their pods to be deleted.
      const { revision } = nodes;
      await awaitCaches([nodes], daemonSet);
      if (nodes.revision !== revision) plan = planNow();
    }
    for (const pod of plan.delete.filter(isFinished)) {
      reportFinished(daemonSet, pod);
      if (pod.status?.phase === 'Failed') failures.failed(failureKey(nodeOf(pod) ?? ''), nowMs);
    }
    await loop.writeStatus(daemonSet, plan.status);
    await control.delete(daemonSet, plan.delete);
    await control.create(daemonSet, plan.create, (node) => podForNode(daemonSet, node, hash));
    const live = new Set([hash, ...own.map(({ metadata }) => metadata?.labels?.[revisionHashLabel])]);
    await history.trim(daemonSet, revisions, (revision) => live.has(hashOf(revision)));
    return plan;
  });

  function reportFinished(daemonSet: DaemonSet, pod: Pod): void {
    const where = `${pod.metadata?.name} on node ${nodeOf(pod)}`;
    if (pod.status?.phase === 'Failed')
      loop.recorder.record(daemonSet, 'Warning', 'FailedDaemonPod', `Pod ${where} has failed and will be deleted`);
    else
      loop.recorder.record(
        daemonSet,
        'Normal',
        'SucceededDaemonPod',
        `Pod ${where} has exited successfully and will be deleted`,
      );
  }
}

/** Whether a node change can affect pod placement. A heartbeat, for example, cannot. */
function mayMatter({ object, old, isGone }: Change<Node>): boolean {
  if (isGone || !old) return true;
  return (
    !isDeepStrictEqual(object.metadata?.labels, old.metadata?.labels) ||
    !isDeepStrictEqual(object.spec?.taints, old.spec?.taints)
  );
}
