/**
 * Plans the leader's automatic membership changes: a learner that was added for promotion or as a replacement becomes a
 * voter once it has stayed caught up for a while. The function is pure; the node loop calls it periodically and
 * proposes the result.
 *  The autopilot removes a voter only if a `replace` change named it. A dead voter may be back in a minute, and only
 *  the operator can know that it will not.
 */
import { isJoint } from './configuration.ts';
import type { Configuration, MembershipChange } from './types.ts';

export interface AutopilotView {
  readonly configuration: Configuration;
  /** Returns how many ticks the member has been continuously caught up, or undefined if it is behind. */
  readonly caughtUpTicks: (id: number) => number | undefined;
  readonly stableTicks: number;
}

/**
 * Returns undefined if there is nothing to do. A learner with `replaces` takes that voter's place in the same change.
 */
export function planAutopilot(view: AutopilotView): MembershipChange | undefined {
  const { configuration, caughtUpTicks, stableTicks } = view;
  if (isJoint(configuration)) return undefined;
  const ready = configuration.members.find(
    ({ id, promote, replaces }) =>
      configuration.learners.includes(id) &&
      (promote || replaces !== undefined) &&
      (caughtUpTicks(id) ?? -1) >= stableTicks,
  );
  return ready && { type: 'promote', id: ready.id };
}
