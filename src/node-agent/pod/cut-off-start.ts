import type { RuntimeContainer } from '../runtime/runtime.ts';
import { hasEnded } from './types.ts';

/** The status that containerd's CRI plugin reports for a container whose process could not be started. */
const startError = { reason: 'StartError', exitCode: 128 };
/** Matches the errors of a start that containerd canceled because the caller's connection closed. */
const byCaller = /context canceled|signal: killed/;

/**
 * Reports containers whose start was interrupted by an agent exit as created instead of failed. The runtime shows them
 * as exited with a start error, but nothing in them ever ran. A start that this agent saw fail stays a failure.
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
