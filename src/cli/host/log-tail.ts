import { closeSync, fstatSync, openSync, readSync } from 'node:fs';

const tailBytes = 64 * 1024;

/**
 * Returns up to `count` last lines from the final `maxBytes` of a log, or no lines if the log cannot be opened. Bytes
 * before offset `from` are skipped.
 */
export function lastLines(file: string, count: number, from = 0, maxBytes = tailBytes): string[] {
  if (count === 0) return [];
  let descriptor: number;
  try {
    descriptor = openSync(file, 'r');
  } catch {
    return [];
  }
  try {
    const { size } = fstatSync(descriptor);
    const earliest = Math.max(from, size - maxBytes, 0);
    for (let bytes = tailBytes; ; bytes *= 2) {
      const start = Math.max(earliest, size - bytes);
      const buffer = Buffer.alloc(Math.max(0, size - start));
      const length = readSync(descriptor, buffer, 0, buffer.length, start);
      const lines = buffer.toString('utf8', 0, length).split('\n').filter(Boolean);
      // One more line is needed, because the first one may be incomplete.
      if (lines.length > count || start === earliest) return lines.slice(-count);
    }
  } finally {
    closeSync(descriptor);
  }
}

const levels: Record<number, string> = { 10: 'trace', 20: 'debug', 30: 'info', 40: 'warn', 50: 'error', 60: 'fatal' };

/** Formats a pino line as `12:00:00.000 error raft: text {"more":1}`. Other lines are returned unchanged. */
export function readable(line: string): string {
  if (!line.startsWith('{')) return line;
  try {
    const { time, level, msg, component, ...rest } = JSON.parse(line) as Record<string, unknown>;
    if (typeof time !== 'number' || typeof level !== 'number') return line;
    const clock = new Date(time).toISOString().slice(11, 23);
    const more = Object.keys(rest).length > 0 ? ` ${JSON.stringify(rest)}` : '';
    return `${clock} ${levels[level] ?? level} ${component ?? ''}: ${msg ?? ''}${more}`;
  } catch {
    return line;
  }
}
