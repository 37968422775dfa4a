/** The part of the cluster's image registry that this node keeps on its disk. */
import { join } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { ReloadingCertificates } from '../../lib/tls/reloading-certificates.ts';
import { BlobFolder, NodeClient, NodeServer } from '../../registry/index.ts';
import type { RegistrySettings } from '../config.ts';

export interface RegistryBlobs {
  readonly server: NodeServer;
  stop(): void;
}

/** Undefined: this node keeps none. @throws Error when the folder cannot be used */
export async function startRegistryBlobs(
  { folder, maxBytes }: RegistrySettings,
  dataDir: string,
  certificates: ReloadingCertificates,
  clock: Clock,
  logger: Logger,
): Promise<RegistryBlobs | undefined> {
  if (maxBytes === 0) return undefined;
  const blobs = await BlobFolder.open({ folder: folder ?? join(dataDir, 'registry'), maxBytes, clock, logger });
  const peers = new NodeClient(certificates);
  return { server: new NodeServer({ folder: blobs, peers, logger }), stop: () => peers.close() };
}
