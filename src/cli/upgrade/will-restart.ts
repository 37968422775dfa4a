/** Predicts whether an upgrade of a multi-host cluster will restart anything. */
import { HttpsTransport } from '../../client/https-transport.ts';
import type { ReachedCluster } from '../reach/index.ts';
import type { Survey } from './survey.ts';
import { hasOutdatedAgent } from './upgrade-workers.ts';

/** Returns true when in doubt, for example if a master does not report whether it is outdated. */
export async function willRestart(reached: ReachedCluster, { masters, silent }: Survey): Promise<boolean> {
  if (reached.kind === 'folder' || silent.length > 0) return true;
  if (masters.some(({ isOutdated }) => isOutdated !== false)) return true;
  const api = new HttpsTransport(await reached.api());
  return hasOutdatedAgent(api)
    .catch(() => true)
    .finally(() => api.close());
}
