/** Reads the agents' session events from their logs. */
import { readFileSync } from 'node:fs';
import type { Cluster } from '../../e2e/support/cluster.ts';

export interface SessionEvent {
  readonly node: string;
  /** `lost` also covers a failed attempt to connect. */
  readonly kind: 'began' | 'lost';
  /** For `began`, whether the agent needed a full resync. */
  readonly full: boolean;
  readonly atMs: number;
}

/** Returns the agents' events since `sinceMs`, in chronological order. */
export function sessionEvents({ dir }: Cluster, agents: readonly string[], sinceMs: number): SessionEvent[] {
  const events: SessionEvent[] = [];
  for (const agent of agents) {
    for (const line of readFileSync(`${dir}/logs/${agent}.log`, 'utf8').split('\n')) {
      const kind = line.includes('"session established with a master"')
        ? 'began'
        : line.includes('"session lost"')
          ? 'lost'
          : undefined;
      if (!kind) continue;
      const {
        time,
        node = agent,
        full = false,
      } = JSON.parse(line) as { time: number | string; node?: string; full?: boolean };
      const atMs = new Date(time).getTime();
      if (atMs >= sinceMs) events.push({ node, kind, full, atMs });
    }
  }
  return events.sort((a, b) => a.atMs - b.atMs);
}
