/** Decides which nodes new connections should avoid, from the observations of this master and the nodes. Pure. */
import type { Ring } from '../../network/neighbours.ts';

/**
 * The number of a node's watchers (the neighbors that probe it) that must report it as unreachable. If fewer watchers
 * count (see `suspects`), all of those must.
 */
const witnesses = 2;

export interface Doubt {
  /** The nodes that report this node as unreachable. */
  readonly reporters: ReadonlySet<string>;
  /** Milliseconds since the first report. */
  readonly ageMs: number;
  /** Whether this master's last probe of the node failed. */
  readonly isMissed: boolean;
  /** Milliseconds since this master last heard from the node, or a negative number if it never has. */
  readonly heardMs: number;
}

/**
 * A node is suspect when enough of its watchers and this master cannot reach it, and it has been silent since the first
 * report or for longer than `silenceMs`. A node that sends heartbeats but is unreachable (a firewall blocks its agent's
 * port) is therefore suspect for at most `silenceMs`.
 */
export function suspects(doubts: ReadonlyMap<string, Doubt>, ring: Ring, silenceMs: number): string[] {
  const suspect: string[] = [];
  for (const [node, { reporters, ageMs, isMissed, heardMs }] of doubts) {
    // Ignore watchers that are themselves reported as unreachable and have not reported this node, since they may have
    // failed with it.
    const watchers = ring.watchersOf(node).filter((name) => reporters.has(name) || !doubts.has(name));
    const saying = watchers.filter((name) => reporters.has(name)).length;
    if (saying === 0 || saying < Math.min(witnesses, watchers.length) || !isMissed) continue;
    if (heardMs >= 0 && heardMs < ageMs && heardMs <= silenceMs) continue;
    suspect.push(node);
  }
  return suspect.sort();
}

/**
 * Returns the nodes that more than half of their watchers cannot reach. Such a node is probably dead or on the smaller
 * side of a partition, even if masters still reach it. `reporters` maps each node to the nodes that report it.
 */
export function cutOff(reporters: ReadonlyMap<string, ReadonlySet<string>>, ring: Ring): Set<string> {
  const isCutOff = ([node, saying]: [string, ReadonlySet<string>]) => {
    const watchers = ring.watchersOf(node);
    return 2 * watchers.filter((name) => saying.has(name)).length > watchers.length;
  };
  return new Set([...reporters].filter(isCutOff).map(([node]) => node));
}
