/**
 * Opens the lifeline, by which peers and load balancers detect this process's exit at once; see
 * src/lib/cluster-protocol/lifeline.ts.
 */
import { holdLifeline, type Lifeline } from '../lib/cluster-protocol/lifeline.ts';
import type { Logger } from '../lib/logger.ts';

/** Logs a warning and returns undefined on failure. Peers then detect an exit slightly later. */
export async function ownLifeline(host: string, port: number, logger: Logger): Promise<Lifeline | undefined> {
  try {
    return await holdLifeline(host, port);
  } catch (error) {
    logger.warn(
      { reason: String(error) },
      'could not open the lifeline port: peers will take longer to notice when this process exits',
    );
    return undefined;
  }
}
