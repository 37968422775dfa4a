/**
 * Reads a volume as a tar archive. When a command ends while its reader is behind, Kubernetes can drop the rest of the
 * output and still report success. So the command ends the archive with a trailer, and waits until that has arrived.
 */
import { randomUUID } from 'node:crypto';
import { MigrationError } from '../model.ts';
import type { Helper } from './helper-pods.ts';
import { scripts } from './scripts.ts';

/** The trailer is part of the output. tar ignores what follows an archive. */
export async function* readArchive(helper: Pick<Helper, 'stream'>, claim: string): AsyncIterable<Buffer> {
  const trailer = Buffer.from(randomUUID());
  const arrival = Promise.withResolvers<void>();
  async function* acknowledge(): AsyncIterable<Buffer> {
    await arrival.promise;
    yield Buffer.from('\n');
  }
  let tail = Buffer.alloc(0);
  for await (const chunk of helper.stream(`${scripts.pack}; printf ${trailer}; read -r`, claim, acknowledge())) {
    tail = Buffer.concat([tail, chunk.subarray(-trailer.length)]).subarray(-trailer.length);
    if (tail.equals(trailer)) arrival.resolve();
    yield chunk;
  }
  if (!tail.equals(trailer)) throw new MigrationError('the source cut its archive short: migrate again');
}
