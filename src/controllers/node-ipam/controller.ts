/**
 * Assigns each node its pod CIDRs, once. No two nodes share a range: a single worker allocates, it remembers its
 * assignments until the cache shows them, and its writes are fenced by the leader's term.
 */

import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { type ReleasedContext, ReleasedController } from '../runtime/released-classes.ts';
import { freeRanges, isIPv6Range, podRangesOf } from './plan.ts';

export interface NodeIpamOptions {
  /** Comma-separated ranges, used in order. The first one determines the family of `podCIDR`. */
  readonly podCidr: string;
  /** Registers a listener for changes of `podCidr`. Absent if it cannot change. */
  readonly onPodCidrChange?: ((listener: () => void) => void) | undefined;
  /** Advice appended to the event that is recorded when no range is free. */
  readonly exhaustedAdvice?: string | undefined;
  /** Prefix length of a node's IPv4 range. */
  readonly nodeCidrMaskSize: number;
  /** Prefix length of a node's IPv6 range; default 64. */
  readonly nodeCidrMaskSizeIPv6?: number | undefined;
}

const defaultMaskSizeIPv6 = 64;
/** A node deletion frees a range and requeues the waiting nodes. This interval is only a fallback. */
const exhaustedRetryMs = 60_000;

export function nodeIpamController(context: ControllerContext, options: NodeIpamOptions): Runnable {
  const kind = { resource: resources.nodes, kind: 'Node', component: 'node-ipam-controller' };
  const loop = new ControlLoop<Node>(context, kind);
  const concerns = ({ spec }: Node) => !spec?.podCIDR;
  /** The assigned ranges by node UID, which the cache may not show yet. */
  const given = new Map<string, readonly string[]>();
  /**
   * The free ranges of each family. They are recomputed only when a node is deleted, another client assigns a range or
   * `podCidr` changes, so that a new node does not cost a scan of all nodes.
   */
  let free: Iterator<string, undefined>[] | undefined;
  loop.watches<Node>(resources.nodes, ({ object, isGone }) => {
    if (!isGone) return [];
    given.delete(object.metadata!.uid!);
    free = undefined;
    return loop.objects.list().filter(concerns);
  });
  const noteForeign = (node: Node, old?: Node) => {
    const ranges = rangesOf(node).join();
    if (ranges !== (old ? rangesOf(old).join() : '') && ranges !== given.get(node.metadata!.uid!)?.join())
      free = undefined;
  };
  loop.objects.addHandler({ add: noteForeign, update: noteForeign });
  options.onPodCidrChange?.(() => {
    free = undefined;
    loop.wake(loop.objects.list().filter(concerns));
  });

  // A single worker serializes allocation.
  return loop.runs(
    1,
    async (node) => {
      if (!concerns(node)) return undefined;
      const { name = '', uid = '' } = node.metadata!;
      const ranges = given.get(uid) ?? next();
      if (!ranges) {
        const advice = options.exhaustedAdvice ? `: ${options.exhaustedAdvice}` : '';
        const message = `Node ${name} status is now: CIDRNotAvailable: no free range in ${options.podCidr}${advice}`;
        loop.recorder.record(node, 'Warning', 'CIDRNotAvailable', message);
        return { requeueAfterMs: exhaustedRetryMs };
      }
      given.set(uid, ranges);
      const patch = { metadata: { uid }, spec: { podCIDR: ranges[0], podCIDRs: ranges } };
      await context.client.patch(resources.nodes, { name }, 'merge', patch);
      return undefined;
    },
    { concerns },
  );

  /** Returns one free range per family, or undefined if any family is exhausted. */
  function next(): string[] | undefined {
    free ??= findFree();
    const ranges = free.map((ofFamily) => ofFamily.next().value);
    return ranges.every((range) => range !== undefined) ? ranges : undefined;
  }

  function findFree(): Iterator<string, undefined>[] {
    const { podCidr, nodeCidrMaskSize, nodeCidrMaskSizeIPv6 = defaultMaskSizeIPv6 } = options;
    const taken = [...loop.objects.list().flatMap(rangesOf), ...[...given.values()].flat()];
    return [...Map.groupBy(podRangesOf(podCidr), isIPv6Range)].map(function* ([isIPv6, cidrs]) {
      // Treat yielded ranges as taken, in case two cluster ranges overlap.
      const used = [...taken];
      for (const cidr of cidrs)
        for (const range of freeRanges(cidr, isIPv6 ? nodeCidrMaskSizeIPv6 : nodeCidrMaskSize, used)) {
          used.push(range);
          yield range;
        }
      return undefined;
    });
  }
}

function rangesOf({ spec }: Node): readonly string[] {
  return spec?.podCIDRs ?? (spec?.podCIDR ? [spec.podCIDR] : []);
}

/** @deprecated Use {@link nodeIpamController}. */
export class NodeIpamController extends ReleasedController {
  constructor(context: ReleasedContext, options: NodeIpamOptions) {
    super(context, (its) => nodeIpamController(its, options));
  }
}
