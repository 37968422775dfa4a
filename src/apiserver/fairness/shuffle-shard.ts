/**
 * Shuffle sharding: assigns each flow a subset of the queues (its hand), based on the flow's hash. Two flows rarely
 * share all their queues, so a flow that floods its own queues almost always leaves each other flow a short queue.
 */
import { createHash } from 'node:crypto';

export function dealHand(flow: string, queues: number, handSize: number): number[] {
  let value = createHash('sha256').update(flow).digest().readBigUInt64BE(0);
  const hand: number[] = [];
  for (let dealt = 0; dealt < Math.min(handSize, queues); dealt++) {
    const left = BigInt(queues - dealt);
    let card = Number(value % left);
    value /= left;
    // `card` is an index among the remaining queues, so skip those already dealt.
    for (const earlier of [...hand].sort((a, b) => a - b)) if (card >= earlier) card++;
    hand.push(card);
  }
  return hand;
}
