/**
 * Polls the CA bundle that API clients trust, for controllers that copy it into objects. The CA can be rotated at
 * runtime.
 */
import type { ControllerContext } from '../runtime/context.ts';

const lookMs = 2_000;

export interface CurrentCa {
  /** The current CA bundle, as PEM. */
  readonly caPem: string;
}

/** Polls the CA bundle until the controller stops, and calls `onChange` whenever it differs from the previous poll. */
export function followCa(ca: CurrentCa, { clock, signal }: ControllerContext, onChange: () => void): void {
  let known = ca.caPem;
  const look = () => {
    if (ca.caPem !== known) {
      known = ca.caPem;
      onChange();
    }
    if (!signal.aborted) cancel = clock.setTimer(lookMs, look);
  };
  let cancel = clock.setTimer(lookMs, look);
  signal.addEventListener('abort', () => cancel(), { once: true });
}
