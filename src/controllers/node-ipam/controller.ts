/**
 * Gives each node its own range of pod addresses, once. No two nodes ever share one: a single worker allocates, it remembers what it
 * gave out until the cache shows it, and its writes are fenced by the leader's term.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import { resources } from '../../api/types.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { freeRanges, isIPv6Range, podRangesOf } from './plan.ts';

export interface NodeIpamOptions {
  /** Ranges with commas between them, used in order. The first one's family is that of `podCIDR`. */
  readonly podCidr: string;
  /** If `podCidr` can change: calls back after it has. */
  readonly onPodCidrChange?: ((listener: () => void) => void) | undefined;
  /** What to do when no range is free. */
  readonly exhaustedAdvice?: string | undefined;
  /** Prefix length of a node's IPv4 range. */
  readonly nodeCidrMaskSize: number;
  /** Prefix length of a node's IPv6 range; default 64. */
  readonly nodeCidrMaskSizeIPv6?: number | undefined;
}

const defaultMaskSizeIPv6 = 64;
/** Ranges come back only when nodes go, which wakes those that wait; this is the safety behind it. */
const exhaustedRetryMs = 60_000;

export function nodeIpamController(context: ControllerContext, options: NodeIpamOptions): Runnable {
  const kind = { resource: resources.nodes, kind: 'Node', component: 'node-ipam-controller' };
  const loop = new ControlLoop<Node>(context, kind);
  const concerns = ({ spec }: Node) => !spec?.podCIDR;
  /** By node uid: given out, perhaps not in the cache yet. */
  const given = new Map<string, readonly string[]>();
  /** The free ranges of each family. Rebuilt only after a change by others, so a new node does not cost a pass over all. */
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

  // One worker: ranges are given out one after the other.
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

  /** One of each family, or none at all. */
  function next(): string[] | undefined {
    free ??= findFree();
    const ranges = free.map((ofFamily) => ofFamily.next().value);
    return ranges.every((range) => range !== undefined) ? ranges : undefined;
  }

  function findFree(): Iterator<string, undefined>[] {
    const { podCidr, nodeCidrMaskSize, nodeCidrMaskSizeIPv6 = defaultMaskSizeIPv6 } = options;
    const taken = [...loop.objects.list().flatMap(rangesOf), ...[...given.values()].flat()];
    return [...Map.groupBy(podRangesOf(podCidr), isIPv6Range)].map(function* ([isIPv6, cidrs]) {
      // Its own ranges count as taken, in case two of the cluster's overlap.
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
