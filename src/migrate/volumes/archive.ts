/**
 * Reads a volume as a tar archive. If a command exits while its reader lags, Kubernetes can drop the rest of the output
 * and still report success. The command therefore appends a trailer, and waits for the reader to acknowledge it.
 */
import { randomUUID } from 'node:crypto';
import { MigrationError } from '../model.ts';
import type { Helper } from './helper-pods.ts';
import { scripts } from './scripts.ts';

/** Yields the archive followed by the trailer, which tar ignores. */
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
  if (!tail.equals(trailer)) throw new MigrationError('the archive from the source is truncated: migrate again');
}
