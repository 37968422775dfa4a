/**
 * Saves the timers of a scale-down in annotations of the Node, so that the next leader continues them. Time without a
 * leader does not count. Pure.
 */
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';

const annotations = {
  /** How long the node has been underutilized, capped at the configured idle time. */
  idle: 'trimast.io/underused-seconds',
  /** How long the node's drain has made no progress. */
  drain: 'trimast.io/drain-waited-seconds',
} as const;
const saveIntervalMs = 60_000;
/**
 * A new leader observes a node for at least this long before it removes it or gives up its drain, unless the configured
 * idle time is shorter.
 */
const confirmMs = 60_000;

type Wait = keyof typeof annotations;

/** Returns the saved duration. A missing or unreadable annotation counts as zero, which only prolongs the wait. */
function savedWaitMs({ metadata }: Node, wait: Wait): number {
  const waitedMs = Number(metadata?.annotations?.[annotations[wait]]) * 1000;
  return Number.isFinite(waitedMs) && waitedMs > 0 ? waitedMs : 0;
}

/**
 * Returns the idle time from which a new leader continues. The saved time may be stale: a leader of an older version,
 * or one that cannot list the groups, does not clear it when the node gets busy. The result is therefore at most the
 * age of the newest of the node's `pods`, and leaves `confirmMs` to observe the node. `nowMs` is wall-clock time.
 */
export function resumedIdleMs(node: Node, pods: readonly Pod[], idleMs: number, nowMs: number): number {
  const agesMs = pods.map(
    ({ metadata, status }) => nowMs - (Date.parse(status?.startTime ?? metadata?.creationTimestamp ?? '') || 0),
  );
  return Math.max(0, Math.min(savedWaitMs(node, 'idle'), idleMs - confirmMs, ...agesMs));
}

/**
 * Returns the stall from which a new leader continues a drain. The saved time may be that of an earlier drain, so the
 * result leaves `confirmMs` to see progress.
 */
export function resumedStallMs(node: Node, patienceMs: number): number {
  return Math.max(0, Math.min(savedWaitMs(node, 'drain'), patienceMs - confirmMs));
}

/** Returns the annotations to change, where null removes one. `waitedMs` is zero for a timer that is not running. */
export function waitsToSave(node: Node, waitedMs: Readonly<Record<Wait, number>>): Record<string, string | null> {
  const changes: Record<string, string | null> = {};
  for (const wait of ['idle', 'drain'] as const) {
    const unsavedMs = waitedMs[wait] - savedWaitMs(node, wait);
    if (unsavedMs >= 0 && unsavedMs < saveIntervalMs) continue;
    changes[annotations[wait]] = waitedMs[wait] < saveIntervalMs ? null : String(Math.floor(waitedMs[wait] / 1000));
  }
  return changes;
}
