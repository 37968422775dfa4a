/**
 * A volume that is being moved is sealed, so that no write is lost between the copy and the deletion of the source.
 * The seal is a file beside the image. It survives restarts and holds the name of the node that may read the image.
 */
import { open, readFile, rm, writeFile } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { GrpcError, grpcStatus } from '../../lib/lean-grpc/status.ts';

const sealOf = (image: string) => join(dirname(image), 'sealed');

/** Returns the node that may read the image, or undefined if the volume is not sealed. */
export function readSeal(image: string): Promise<string | undefined> {
  return readFile(sealOf(image), 'utf8').catch((error: NodeJS.ErrnoException) => {
    if (error.code === 'ENOENT') return undefined;
    throw error;
  });
}

/** Sets the seal, or removes it if there is no `reader`. The change is durable on return. */
export async function writeSeal(image: string, reader: string | undefined): Promise<void> {
  if ((await readSeal(image)) === reader) return;
  if (reader === undefined) await rm(sealOf(image));
  else await writeFile(sealOf(image), reader, { mode: 0o600, flush: true });
  const folder = await open(dirname(image), 'r');
  await folder.sync().finally(() => folder.close());
}

/** @throws GrpcError FAILED_PRECONDITION if the volume is sealed */
export async function refuseSealed(image: string): Promise<void> {
  const reader = await readSeal(image);
  if (reader === undefined) return;
  const message = `the volume is being moved to node "${reader}": see "kubectl get volumetransfers"`;
  throw new GrpcError(grpcStatus.failedPrecondition, message);
}
