/** The default lifetimes of join tokens, and a parser for durations such as `--ttl`. Pure. */
import { parseDurationMs } from '../../lib/duration.ts';
import type { JoinRole } from '../../server/join/join-token.ts';

const hourMs = 60 * 60_000;
/** Keeps every expiry within the range of a date. */
const maxLifeMs = 1_000_000 * 24 * hourMs;

/** A master token grants full control of the cluster, so it expires sooner. */
export const tokenLifeMs: Readonly<Record<JoinRole, number>> = { worker: 24 * hourMs, master: 2 * hourMs };

/**
 * Parses `90m`, `1h30m` or `7d` to milliseconds. Returns undefined for invalid syntax, for less than a second, and for
 * `maxLifeMs` or more.
 */
export function parseLife(text: string): number | undefined {
  const ms = Math.round(parseDurationMs(text, { days: true }) ?? 0);
  return ms >= 1_000 && ms < maxLifeMs ? ms : undefined;
}
