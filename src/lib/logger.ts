import { type Logger, pino } from 'pino';

export type { Logger };

/**
 * A structured log: one JSON object per line on standard output, with `level`, `time` (milliseconds), `component` and
 * `msg`. `TRIMAST_LOG_LEVEL` sets the level (trace, debug, info, warn, error, fatal, silent); the default is info.
 */
export function createLogger(component: string): Logger {
  output ??= pino.destination({ fd: 1, sync: false });
  return pino({ level: process.env.TRIMAST_LOG_LEVEL ?? 'info', base: { component } }, output);
}

let output: ReturnType<typeof pino.destination> | undefined;

/** Writes buffered log lines. A normal exit does this automatically, but `execve` does not. */
export function flushLog(): void {
  output?.flushSync();
}

/**
 * Returns a synchronous logger for messages right before `execve`. The normal logger writes on another thread, which
 * `execve` kills, and {@link flushLog} does not wait for writes in progress.
 */
export function lastWords(logger: Logger): Logger {
  flushLog();
  return pino({ level: logger.level, base: logger.bindings() }, pino.destination({ fd: 1, sync: true }));
}

/** Discards all output; for tests. */
export const silentLogger: Logger = pino({ level: 'silent' });
