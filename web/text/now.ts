import { signal } from '@preact/signals';
import type { Cell } from '../api/table.ts';
import { formatDuration } from './duration.ts';

const tickMs = 5_000;

/** The current time, updated periodically so that ages advance without other changes. */
export const nowMs = signal(Date.now());
setInterval(() => {
  if (!document.hidden) nowMs.value = Date.now();
}, tickMs);

export function cellText(cell: Cell | undefined): string {
  if (typeof cell === 'object') return formatDuration(Math.max(0, nowMs.value - cell.sinceMs));
  return String(cell ?? '');
}
