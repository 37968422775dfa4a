/**
 * Starts the CSI driver for volumes on this node's disks. It registers, and its volumes are mounted, like those of any
 * other driver. Only backups, restores and moves use it directly, through `transfers`.
 */
import { join } from 'node:path';
import type { Logger } from '../../lib/logger.ts';
import { startLocalStorage } from '../../storage/local/index.ts';
import type { Transfers } from '../../storage/local/transfers.ts';
import { holdsVolumes, readUsedDisks } from '../../storage/local/used-disks.ts';
import type { AgentConfig } from '../config.ts';
import type { KubeletFolder } from './kubelet-folder.ts';

const name = 'local.trimast.io';

export interface Disks {
  readonly transfers?: Transfers;
  stop(): void;
}

/**
 * Starts the driver, unless local volumes are disabled and no disk holds a volume. A failure is logged, and the node
 * then runs without local volumes.
 */
export async function startDisks(config: AgentConfig, folder: KubeletFolder, logger: Logger): Promise<Disks> {
  const { nodeName, dataDir, disks } = config;
  const defaultDisk = join(dataDir, 'disk');
  if (disks?.length === 0 && ![defaultDisk, ...readUsedDisks(dataDir)].some(holdsVolumes))
    return { stop: () => undefined };
  try {
    return await startLocalStorage({
      nodeName,
      // Each node gets its own subdirectory, because agents on one host may share a disk.
      disks: disks?.map((disk) => join(disk, nodeName)) ?? [defaultDisk],
      formerDisks: [defaultDisk],
      stateFolder: dataDir,
      systemFolders: ['/', dataDir],
      socket: join(folder.plugins, name, 'csi.sock'),
      registrationSocket: join(folder.registrations, `${name}-reg.sock`),
      logger,
    });
  } catch (error) {
    logger.error({ err: error }, 'cannot start the local volume driver: this node runs without local volumes');
    return { stop: () => undefined };
  }
}
