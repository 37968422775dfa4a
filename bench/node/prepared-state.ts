/**
 * Builds a cluster state in this process, without Raft or connections, and saves it as a backup to start a cluster
 * from.
 */
import { createTestApi } from '../../src/apiserver/testing/test-api.ts';
import { openTarget } from '../../src/backup/index.ts';
import type { ApiClient } from '../../src/client/types.ts';
import { takeSnapshot } from '../../src/server/cluster/snapshot-source.ts';
import { writeBackup } from '../../src/server/cluster/write-backup.ts';

/** Writes the backup into the directory `folder`, and returns the backup's name. */
export async function prepareState(folder: string, fill: (client: ApiClient) => Promise<void>): Promise<string> {
  const { client, store } = await createTestApi();
  await fill(client);
  const identity = { clusterId: 'prepared', epoch: 1 };
  const snapshot = await takeSnapshot({ store, takeSnapshot: () => store.snapshotStream(), identity });
  const { name } = await writeBackup(openTarget(folder, {}), snapshot, 'none');
  return name;
}
