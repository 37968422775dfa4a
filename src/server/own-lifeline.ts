/** By which peers and load balancers notice at once that this master's process has ended; see src/lib/cluster-protocol/lifeline.ts. */
import { holdLifeline, type Lifeline } from '../lib/cluster-protocol/lifeline.ts';
import type { Logger } from '../lib/logger.ts';

/** Undefined, with a warning, where it cannot be held: they notice it a little later. */
export async function ownLifeline(host: string, port: number, logger: Logger): Promise<Lifeline | undefined> {
  try {
    return await holdLifeline(host, port);
  } catch (error) {
    logger.warn({ reason: String(error) }, 'no lifeline: others will notice the end of this process later');
    return undefined;
  }
}
