/** The choices for where a log starts. */
import type { Beginning } from './attempt-log.ts';

interface Choice {
  readonly id: string;
  readonly title: string;
  readonly beginning: (nowMs: number) => Beginning;
}

const minuteMs = 60_000;
const lastLines = (tailLines: number): Choice => ({
  id: String(tailLines),
  title: `Last ${tailLines.toLocaleString('en')} lines`,
  beginning: () => ({ tailLines }),
});
const lastTime = (id: string, title: string, ms: number): Choice => ({
  id,
  title,
  beginning: (nowMs) => ({ sinceTime: new Date(nowMs - ms).toISOString() }),
});

export const beginnings: readonly Choice[] = [
  lastLines(1_000),
  lastLines(10_000),
  lastTime('5m', 'Last 5 minutes', 5 * minuteMs),
  lastTime('1h', 'Last hour', 60 * minuteMs),
  lastTime('1d', 'Last day', 24 * 60 * minuteMs),
  { id: 'all', title: 'From the beginning', beginning: () => ({ sinceTime: new Date(0).toISOString() }) },
];

/**
 * Returns where to start reading. `id` is the ID of a choice or a timestamp; anything else selects the first choice.
 */
export function beginningOf(id: string, nowMs: number): Beginning {
  const chosen = beginnings.find((one) => one.id === id);
  if (chosen) return chosen.beginning(nowMs);
  const momentMs = Date.parse(id);
  return Number.isNaN(momentMs) ? beginnings[0]!.beginning(nowMs) : { sinceTime: new Date(momentMs).toISOString() };
}
