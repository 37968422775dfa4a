/**
 * Initializes each Node that has the `uninitialized` taint with the cloud's data about its machine, such as provider
 * ID, addresses, zone and instance type, and then removes the taint. Afterwards it keeps the addresses up to date.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../../controllers/runtime/context.ts';
import { ControlLoop, type Runnable } from '../../controllers/runtime/control-loop.ts';
import type { Cloud, MachineFinder } from '../cloud.ts';
import { identityOf, isOfCloud, isUninitialized, type NodePlan, planNode } from './plan.ts';

/** The number of concurrent workers. Concurrent machine lookups are batched. */
const workers = 100;
/** Nodes are refreshed periodically because a machine's addresses can change. */
const refreshMs = 5 * 60_000;
const retryMs = 5_000;

export function cloudNodeController(context: ControllerContext, { name }: Cloud, find: MachineFinder): Runnable {
  const kind = { resource: resources.nodes, kind: 'Node', component: 'cloud-node-controller' };
  const loop = new ControlLoop<Node>(context, kind);

  return loop.runs(
    workers,
    async (node) => {
      const plan = planNode(node, await find(identityOf(node)));
      if (plan.problem !== undefined) {
        const message = `The node cannot be initialized from the cloud ${name}: ${plan.problem}`;
        loop.recorder.record(node, 'Warning', 'NotInitialized', message);
        return { requeueAfterMs: retryMs };
      }
      await write(node, plan);
      if (plan.taints) loop.recorder.record(node, 'Normal', 'Synced', 'Node synced successfully');
      return { requeueAfterMs: refreshMs };
    },
    { concerns: isOfCloud, restMs: (node) => (isUninitialized(node) ? retryMs / 5 : refreshMs) },
  );

  /** Writes the addresses first, because pods are scheduled as soon as the taint is removed. */
  async function write(node: Node, { addresses, labels, providerId, taints }: NodePlan): Promise<void> {
    let { resourceVersion } = node.metadata!;
    if (addresses) {
      const patched = await loop.patch(node, { metadata: { resourceVersion }, status: { addresses } }, 'status');
      resourceVersion = patched?.metadata?.resourceVersion;
    }
    if (!taints) return;
    const patch = {
      metadata: { resourceVersion, ...(labels && { labels }) },
      spec: { taints: taints.length > 0 ? taints : null, ...(providerId && { providerID: providerId }) },
    };
    await loop.patch(node, patch);
  }
}
