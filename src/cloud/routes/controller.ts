/**
 * Reconciles the cloud's pod routes with the nodes, and sets each node's NetworkUnavailable condition. It handles all
 * routes in one pass, because clouds only list them together.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import { type ReconcileResult, runWorkers, WorkQueue } from '../../client/work-queue.ts';
import type { ControllerContext } from '../../controllers/runtime/context.ts';
import type { Runnable } from '../../controllers/runtime/control-loop.ts';
import { gone } from '../../controllers/runtime/gone.ts';
import { timestamp } from '../../controllers/shared/time.ts';
import type { WholeRoutes } from '../cloud.ts';
import type { Route } from '../provider.ts';
import { networkCondition, planRoutes, podRangesOf } from './plan.ts';

/** The only key in the work queue. */
const everything = 'routes';
/** The delay before a reconcile, which batches nodes that join in a burst. */
const gatherMs = 500;
/** The resync interval: routes can be changed outside the cluster. */
const lookAgainMs = 60_000;
const retryMs = 1_000;

export function cloudRouteController(
  context: ControllerContext,
  routes: WholeRoutes,
  podCidr: string | (() => string),
): Runnable {
  const { client, clock, informers, logger, signal } = context;
  const queue = new WorkQueue({ clock, baseDelayMs: retryMs });
  const nodes = informers.of<Node>(resources.nodes);
  const recorder = context.recorderFor('route_controller');
  const wake = () => queue.addAfter(everything, gatherMs);
  const partOf = (node: Node) => [podRangesOf(node), node.status?.addresses];

  async function run(): Promise<void> {
    if (!(await nodes.synced)) return;
    const update = (node: Node, old: Node) => !isDeepStrictEqual(partOf(node), partOf(old)) && wake();
    nodes.addHandler({ add: wake, update, delete: wake });
    wake();
    await runWorkers(queue, 1, reconcile, signal, logger);
  }

  async function reconcile(): Promise<ReconcileResult> {
    const present = await routes.list();
    const all = [...nodes.list()];
    const plan = planRoutes(all, present, typeof podCidr === 'string' ? podCidr : podCidr());
    // Delete first, because a wrong route may conflict with one that must be created.
    const removed = await Promise.allSettled(plan.delete.map((route) => routes.delete(route)));
    const made = await Promise.allSettled(plan.create.map((route) => make(route)));
    const missing = new Set(plan.create.flatMap(({ node }, index) => (made[index]!.status === 'rejected' ? node : [])));
    await Promise.all(
      all.filter((node) => podRangesOf(node).length > 0).map((node) => tell(node, !missing.has(node.metadata!.name!))),
    );
    const failed = [...removed, ...made].find((result) => result.status === 'rejected');
    if (failed) throw failed.reason;
    return { requeueAfterMs: lookAgainMs };
  }

  async function make(route: Route): Promise<void> {
    try {
      await routes.create(route);
    } catch (error) {
      const message = `Could not create route ${route.cidr} for node ${route.node}: ${(error as Error).message}`;
      const node = nodes.get(route.node);
      if (node) recorder.record(node, 'Warning', 'FailedToCreateRoute', message);
      throw error;
    }
  }

  async function tell(node: Node, hasRoutes: boolean): Promise<void> {
    const condition = networkCondition(node, hasRoutes);
    if (!condition) return;
    const now = timestamp(clock.nowMs());
    const conditions = [{ ...condition, lastHeartbeatTime: now, lastTransitionTime: now }];
    const { name = '', uid } = node.metadata!;
    await gone(
      client.patch(resources.nodes, { name }, 'strategic', { metadata: { uid }, status: { conditions } }, 'status'),
    );
  }

  return { run };
}
