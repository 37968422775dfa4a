/** The host of releases faf274d and 8b724f9 measures no disk and has no limit for stalls. */
import { type WithOptional, withDefaults } from '../../lib/with-defaults.ts';
import type { LeaderHost, RaftLimits } from './leader-host.ts';

export type ReleasedHost = Omit<LeaderHost, 'diskTicks' | 'limits'> & {
  readonly limits: WithOptional<RaftLimits, 'stallTicks' | 'maxDiskTicks'>;
};

export function completeHost(host: LeaderHost | ReleasedHost): LeaderHost {
  if ('diskTicks' in host) return host;
  const limits = withDefaults(host.limits, { stallTicks: Number.POSITIVE_INFINITY, maxDiskTicks: 0 });
  return { ...withDefaults(host, { diskTicks: () => 0 }), limits };
}
