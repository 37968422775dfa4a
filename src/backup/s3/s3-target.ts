/** Stores backups in an S3-compatible bucket. Small backups take one request, larger ones a multipart upload. */
import type { BackupTarget, StoredBackup } from '../target.ts';
import type { S3Client } from './s3-client.ts';

/** S3 requires at least 5 MiB per part and allows 10,000 parts, so this size is enough for 78 GiB. */
const partBytes = 8 << 20;

export class S3Target implements BackupTarget {
  readonly description: string;
  readonly #client: S3Client;
  readonly #prefix: string;

  constructor(client: S3Client, bucket: string, prefix: string) {
    this.#client = client;
    this.#prefix = prefix === '' ? '' : `${prefix.replace(/\/+$/, '')}/`;
    this.description = `s3://${bucket}/${this.#prefix}`;
  }

  async write(name: string, content: AsyncIterable<Uint8Array>): Promise<void> {
    const parts = inParts(content);
    const first = await parts.next();
    const second = await parts.next();
    const key = this.#prefix + name;
    if (second.done) return this.#client.put(key, first.value ?? new Uint8Array());
    await this.#client.putParts(key, chain([first.value!, second.value], parts));
  }

  async list(): Promise<StoredBackup[]> {
    // The delimiter excludes nested keys, such as the many objects of volume backups.
    const objects = await this.#client.list(this.#prefix, '/');
    return objects
      .map(({ key, bytes }) => ({ name: key.slice(this.#prefix.length), bytes }))
      .filter(({ name }) => name.endsWith('.backup') && !name.includes('/'))
      .sort((a, b) => (a.name < b.name ? -1 : 1));
  }

  read(name: string): Promise<AsyncIterable<Uint8Array>> {
    return this.#client.get(this.#prefix + name);
  }

  remove(name: string): Promise<void> {
    return this.#client.remove(this.#prefix + name);
  }
}

/** Splits the content into parts. All but the last have the same size, as some services (Cloudflare R2) require. */
async function* inParts(content: AsyncIterable<Uint8Array>): AsyncGenerator<Buffer> {
  let part = Buffer.allocUnsafe(partBytes);
  let length = 0;
  for await (const piece of content) {
    for (let at = 0; at < piece.length; ) {
      const taken = piece.subarray(at, at + partBytes - length);
      part.set(taken, length);
      at += taken.length;
      length += taken.length;
      if (length < partBytes) continue;
      yield part;
      part = Buffer.allocUnsafe(partBytes);
      length = 0;
    }
  }
  if (length > 0) yield part.subarray(0, length);
}

async function* chain(first: readonly Uint8Array[], rest: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
  yield* first;
  yield* rest;
}
