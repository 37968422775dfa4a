/** Defaults for the options that release faf274d lacked. */
import { type WithOptional, withDefaults } from '../../lib/with-defaults.ts';
import type { AnnounceOptions } from './announce.ts';
import type { ClusterServiceOptions } from './cluster-service.ts';

export type ReleasedAnnounceOptions = Omit<WithOptional<AnnounceOptions, 'onCopy' | 'onOutdated'>, 'raft'> & {
  readonly raft: WithOptional<AnnounceOptions['raft'], 'status'>;
};

/** Without the callbacks, `keepAnnouncing` rejects if this master must not continue. */
export function completeAnnounceOptions(options: ReleasedAnnounceOptions): AnnounceOptions {
  const refuse = (reason: string): void => {
    throw new Error(`this master must stop: ${reason}`);
  };
  // The leader takes zeros for a log end that was not sent.
  const status = (async () => ({ lastIndex: 0, lastTerm: 0 })) as AnnounceOptions['raft']['status'];
  const raft = withDefaults(options.raft, { status });
  return { ...withDefaults(options, { onCopy: refuse, onOutdated: refuse }), raft };
}

export type ReleasedServiceOptions = WithOptional<ClusterServiceOptions, 'level' | 'restart'>;

/** Without `level`, the service reports level 0, as the masters of that release do. */
export function completeServiceOptions(options: ReleasedServiceOptions): ClusterServiceOptions {
  return withDefaults(options, { level: { current: 0 }, restart: refuseRestart });
}

export function refuseRestart(): void {
  throw new Error('the program that runs this master cannot restart it');
}
