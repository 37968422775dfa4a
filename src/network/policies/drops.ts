/**
 * Counts the packets that this node's policies dropped, from the `nft -j` listing. Counters reset when their rules are
 * recreated. Pure.
 */
import type { Direction } from './compile.ts';

interface Listed {
  readonly nftables: readonly { readonly rule?: { readonly chain: string; readonly expr: readonly Expression[] } }[];
}

interface Expression {
  readonly counter?: { readonly packets: number } | null;
}

/** Returns the name of the chain that drops and counts packets that no policy allowed. */
export function dropChain(direction: Direction): string {
  return `dropped-${direction}`;
}

export function droppedPackets(json: string, directions: readonly Direction[]): Map<Direction, number> {
  const { nftables } = JSON.parse(json) as Listed;
  const dropped = new Map<Direction, number>();
  for (const direction of directions) {
    const rules = nftables.flatMap(({ rule }) => (rule?.chain === dropChain(direction) ? [rule] : []));
    const packets = rules.flatMap(({ expr }) => expr.map(({ counter }) => counter?.packets ?? 0));
    if (rules.length > 0)
      dropped.set(
        direction,
        packets.reduce((sum, count) => sum + count, 0),
      );
  }
  return dropped;
}
