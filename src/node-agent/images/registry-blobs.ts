/** Stores and serves this node's share of the built-in image registry's blobs. */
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

/** Returns undefined if this node stores no blobs. @throws Error when the directory cannot be used */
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
