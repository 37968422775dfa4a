/**
 * Queries the cloud about the machines of NotReady nodes. Deletes the Node once it is certain that the machine no
 * longer exists. If the machine is shut down, taints the Node until it is ready again.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../../controllers/runtime/context.ts';
import { ControlLoop, type Runnable } from '../../controllers/runtime/control-loop.ts';
import { gone } from '../../controllers/runtime/gone.ts';
import type { Cloud, MachineFinder } from '../cloud.ts';
import { identityOf, isOfCloud } from '../nodes/plan.ts';
import { isReady, type LifecycleStep, planReady, planUnready } from './plan.ts';

const workers = 100;
const askAgainMs = 5_000;
const doubtedMs = 60_000;

export function cloudNodeLifecycleController(
  context: ControllerContext,
  { name: cloudName }: Cloud,
  find: MachineFinder,
): Runnable {
  const kind = { resource: resources.nodes, kind: 'Node', component: 'cloud-node-lifecycle-controller' };
  const loop = new ControlLoop<Node>(context, kind);
  /** By node UID, the time since which the cloud has continuously reported the machine as gone. */
  const goneSinceMs = new Map<string, number>();
  loop.watches<Node>(resources.nodes, ({ object, isGone }) => {
    if (isGone || isReady(object)) goneSinceMs.delete(object.metadata!.uid!);
    return [];
  });

  return loop.runs(
    workers,
    async (node) => {
      const step = isReady(node) ? planReady(node) : await judge(node);
      await carryOut(node, step);
      if (isReady(node)) return undefined;
      return { requeueAfterMs: step.do === 'doubt' ? doubtedMs : askAgainMs };
    },
    { concerns: isOfCloud, restMs: (node) => (isReady(node) ? 0 : askAgainMs / 5) },
  );

  async function judge(node: Node): Promise<LifecycleStep> {
    const heard = loop.objects.list().find((other) => other.spec?.providerID !== undefined && isReady(other));
    const [machine, witness] = await Promise.all([find(identityOf(node)), heard && find(identityOf(heard))]);
    const uid = node.metadata!.uid!;
    const nowMs = context.clock.monotonicMs();
    if (machine?.state !== 'gone') goneSinceMs.delete(uid);
    else if (!goneSinceMs.has(uid)) goneSinceMs.set(uid, nowMs);
    return planUnready({ node, machine, witness, goneForMs: nowMs - (goneSinceMs.get(uid) ?? nowMs) });
  }

  /** Applies the step only if the Node is unchanged since it was planned; a changed Node is reconciled again. */
  async function carryOut(node: Node, step: LifecycleStep): Promise<void> {
    const { name = '', uid, resourceVersion } = node.metadata!;
    if (step.do === 'taint') {
      const taints = step.taints.length > 0 ? step.taints : null;
      await loop.patch(node, { metadata: { resourceVersion }, spec: { taints } });
    } else if (step.do === 'delete') {
      const message = `Deleting node ${name} because it does not exist in the cloud provider`;
      loop.recorder.record(node, 'Normal', 'DeletingNode', message);
      await gone(context.client.delete(resources.nodes, { name }, { preconditions: { uid, resourceVersion } }));
    } else if (step.do === 'doubt') {
      const message = `The cloud ${cloudName} reports the machine as gone, but the Node is kept until the cloud also reports the machine of a ready node as running`;
      loop.recorder.record(node, 'Warning', 'MachineDoubted', message);
    }
  }
}
