/**
 * Upgrades a multi-host cluster by restarting its masters and Ready agents one at a time with the installed version.
 * Each must be healthy before the next restarts. After a failure, the rest are left alone.
 */
import { HttpsTransport } from '../../client/https-transport.ts';
import type { Progress } from '../progress.ts';
import type { ReachedCluster } from '../reach/index.ts';
import { upgradeMasters } from './upgrade-masters.ts';
import { upgradeWorkers } from './upgrade-workers.ts';

export interface UpgradeRequest {
  /** Also restarts members that already run the installed version. */
  readonly all: boolean;
  /** The time allowed for each member to become healthy again. */
  readonly timeoutMs: number;
  /** Called for each node that is not restarted because it is not Ready. */
  readonly onSkip?: (node: string) => void;
  /** Runs once all masters are healthy, before the first restart. If it throws, nothing is restarted. */
  readonly prepare?: () => Promise<void>;
}

export async function upgradeMachines(
  reached: ReachedCluster,
  request: UpgradeRequest,
  progress: Progress,
): Promise<void> {
  await upgradeMasters(reached, request, progress);
  const api = new HttpsTransport(await reached.api());
  try {
    await upgradeWorkers(api, request, progress);
  } finally {
    api.close();
  }
}
