/** Records events about ongoing conditions: when the message changes, and again before the event expires. */

import type { TypedObject } from '../../api/types.ts';
import type { EventRecorder } from '../../client/events.ts';
import type { Clock } from '../../lib/clock.ts';

const repeatMs = 30 * 60_000;
/** The maximum number of tracked objects. The one with the oldest event is dropped first. */
const maxRemembered = 10_000;

export class News {
  readonly #recorder: EventRecorder;
  readonly #clock: Clock;
  readonly #recorded = new Map<string, { readonly text: string; readonly atMs: number }>();

  constructor(recorder: EventRecorder, clock: Clock) {
    this.#recorder = recorder;
    this.#clock = clock;
  }

  tell(object: TypedObject, reason: string, message: string): void {
    const uid = object.metadata?.uid ?? '';
    const text = `${reason} ${message}`;
    const nowMs = this.#clock.monotonicMs();
    const last = this.#recorded.get(uid);
    if (last?.text === text && nowMs - last.atMs < repeatMs) return;
    this.#recorded.delete(uid);
    this.#recorded.set(uid, { text, atMs: nowMs });
    if (this.#recorded.size > maxRemembered) this.#recorded.delete(this.#recorded.keys().next().value!);
    this.#recorder.record(object, 'Normal', reason, message);
  }
}
