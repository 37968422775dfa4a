/**
 * One line of a container's log, as the server sends it with `timestamps=true`: an RFC 3339 timestamp, a space, and the
 * text.
 */
import { readStyles, type StyledRange } from './ansi.ts';

/** Longer lines are truncated, to keep layout fast. */
export const maxLineCharacters = 20_000;

/** The container that wrote a line. The lines of one attempt share one object. */
export interface Origin {
  readonly pod: string;
  readonly container: string;
}

export interface LogLine {
  readonly origin: Origin;
  /** Unix time in fractional milliseconds. It never decreases within one log. */
  readonly timeMs: number;
  /** The server's timestamp, or an empty string if the line has none. */
  readonly stamp: string;
  /**
   * The text to display: without style escape sequences, with control characters made visible, and truncated if it is
   * very long.
   */
  readonly text: string;
  readonly styles: readonly StyledRange[];
  /** Whether this is a note from the dashboard instead of container output. */
  readonly isNote: boolean;
}

const none: readonly StyledRange[] = [];

/** `earliestMs` is the time of the previous line. */
export function readLine(origin: Origin, raw: string, earliestMs: number): LogLine {
  const space = raw.indexOf(' ');
  const timeMs = space > 0 ? timeOf(raw.slice(0, space)) : Number.NaN;
  const isStamped = !Number.isNaN(timeMs);
  const written = isStamped ? raw.slice(space + 1) : raw;
  const cut = written.length > maxLineCharacters ? `${written.slice(0, maxLineCharacters)}… (cut here)` : written;
  const { text, styles } = readStyles(cut);
  return {
    origin,
    timeMs: isStamped ? Math.max(timeMs, earliestMs) : earliestMs,
    stamp: isStamped ? raw.slice(0, space) : '',
    text,
    styles: styles.length > 0 ? styles : none,
    isNote: false,
  };
}

export function noteLine(origin: Origin, text: string, timeMs: number): LogLine {
  return { origin, timeMs, stamp: '', text, styles: none, isNote: true };
}

/**
 * Parses a timestamp, or returns NaN. It keeps fractions of a millisecond, which `Date` drops but which are needed to
 * order busy logs.
 */
export function timeOf(stamp: string): number {
  const finer = /^\d{4}-\d\d-\d\dT[\d:]{8}\.\d{3}(\d+)/.exec(stamp)?.[1];
  return Date.parse(stamp) + (finer ? Number(`0.${finer}`) : 0);
}
