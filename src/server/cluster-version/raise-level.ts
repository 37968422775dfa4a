/** A leader loop that raises the cluster's feature level as soon as every master supports a higher one. */
import type { LeaderContext } from '../../client/types.ts';
import { nextBackoffMs } from '../../lib/async/backoff.ts';
import { sleep } from '../../lib/async/sleep.ts';
import type { Logger } from '../../lib/logger.ts';
import type { ClusterLevel } from './cluster-level.ts';
import { commonLevel, knownLevel } from './levels.ts';

/** The pause grows, because a new cluster's masters respond within moments, but an upgrade takes minutes. */
const firstPauseMs = 250;
const longestPauseMs = 5_000;

export interface RaiseOptions {
  readonly level: ClusterLevel;
  /**
   * Returns the highest feature level that each other member supports, or undefined for a member that does not respond.
   */
  readonly askOthers: () => Promise<readonly (number | undefined)[]>;
  /** Runs before the cluster is raised to `level`. If it throws, the level is not raised and the call is retried. */
  readonly prepare?: ((level: number) => Promise<void>) | undefined;
  /** Returns the level at which to stop. By default, it is the highest that this version supports. */
  readonly limit?: (() => number) | undefined;
  readonly logger: Logger;
}

export async function keepRaisingLevel(
  { term, signal }: Pick<LeaderContext, 'term' | 'signal'>,
  { level, askOthers, prepare, limit = () => knownLevel, logger }: RaiseOptions,
): Promise<void> {
  for (let pauseMs = firstPauseMs; !signal.aborted && level.current < limit(); ) {
    try {
      const others = await askOthers();
      const common = commonLevel([limit(), ...others]);
      if (common !== undefined && common > level.current && !signal.aborted) {
        await prepare?.(common);
        await level.raise(common, term);
        logger.info({ level: common }, "raised the cluster's feature level, because all masters support the new level");
        continue;
      }
    } catch (error) {
      if (!signal.aborted)
        logger.warn({ error: String(error) }, "could not raise the cluster's feature level; retrying");
    }
    await sleep(pauseMs, { ref: false });
    pauseMs = nextBackoffMs(pauseMs, longestPauseMs);
  }
}
