/** The event for a probe that failed or gave a warning, in kubelet's words. Pure. */
import type { HandlerResult } from './handlers.ts';
import type { ProbeKind } from './probe-state.ts';

const MAX_MESSAGE_CHARS = 1024;

export function probeEvent(kind: ProbeKind, result: HandlerResult): { reason: string; message: string } {
  const title = kind.charAt(0).toUpperCase() + kind.slice(1);
  const failure = result.isUnknown ? 'errored and resulted in unknown state' : 'failed';
  const message = `${title} probe ${result.isWarning ? 'warning' : failure}: ${result.message}`;
  return { reason: result.isWarning ? 'ProbeWarning' : 'Unhealthy', message: message.slice(0, MAX_MESSAGE_CHARS) };
}
