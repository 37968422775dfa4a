/** Removes the logs of this machine's pods from the log directories, which another program may use too. */
import { existsSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { removeStaleLinks } from '../../node-agent/housekeeping/log-links.ts';
import { removeTree } from '../host/remove-tree.ts';

export async function removePodLogs(podLogsDir: string, podIds: readonly string[]): Promise<void> {
  if (!existsSync(podLogsDir)) return;
  // A pod's directory is named `NAMESPACE_NAME_UID`.
  for (const entry of readdirSync(podLogsDir, { withFileTypes: true }))
    if (entry.isDirectory() && podIds.includes(entry.name.split('_').at(-1)!)) removeTree(join(podLogsDir, entry.name));
  const links = join(podLogsDir, '../containers');
  if (existsSync(links)) await removeStaleLinks(links, readdirSync(links), podLogsDir);
}
