/** @deprecated A released import path. Use src/lib/runtime-tuning/thread-priority.ts. */
import type { Clock } from './clock.ts';

export * from './runtime-tuning/thread-priority.ts';

/** Does nothing. It only raised the thread's priority for a time. */
export function hurryThread(_forMs: number, _clock?: Clock): void {}

/** Does nothing, and neither does the returned function. They only lowered and restored the session's priority. */
export function giveWay(): () => void {
  return () => undefined;
}
