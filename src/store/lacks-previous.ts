import type { WatchEvent } from './types.ts';

/**
 * Whether compaction has removed the version that this event changed or deleted. That can hold only for the events of
 * the compacted revision itself, which a watch may still start from.
 */
export function lacksPrevious({ type, current, previous }: WatchEvent): boolean {
  return previous === undefined && (type === 'delete' || current.version > 1);
}
