import type { RuntimeContainer } from '../runtime/runtime.ts';
import { hasEnded } from './types.ts';

/** The status that containerd's CRI plugin reports for a container whose process could not be started. */
const startError = { reason: 'StartError', exitCode: 128 };
/** When the caller's connection closes, containerd cancels the start and kills the process that it was running. */
const byCaller = /context canceled|signal: killed/;

/**
 * An agent that exits while starting a container leaves it in the exited state, with a start error. Nothing in it ever
 * ran, so this reports it as created instead of failed. A start that this agent saw fail stays a failure.
 */
export function withoutCutOffStarts(
  containers: readonly RuntimeContainer[],
  seenFailing: ReadonlySet<string> | ReadonlyMap<string, unknown>,
): readonly RuntimeContainer[] {
  const isCutOff = (one: RuntimeContainer) =>
    hasEnded(one) &&
    one.startedAtMs === 0 &&
    one.reason === startError.reason &&
    one.exitCode === startError.exitCode &&
    byCaller.test(one.message) &&
    !seenFailing.has(one.name);
  if (!containers.some(isCutOff)) return containers;
  return containers.map((one) => (isCutOff(one) ? { ...one, state: 'created' } : one));
}
