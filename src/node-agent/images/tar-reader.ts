/**
 * Lists the regular files and links of a tar archive with their offsets, so that large blobs are read in place and
 * never held in memory. tar-stream parses the headers. Sparse files are not supported.
 */

import type { FileHandle } from 'node:fs/promises';
import { Readable } from 'node:stream';
import { extract, type Header } from 'tar-stream';

const BLOCK_BYTES = 512;
const MAX_ENTRIES = 100_000;

export interface TarFile {
  /** Path without a leading `./` or `/`. */
  readonly name: string;
  /** The offset of the file's data in the archive. */
  readonly offset: number;
  readonly sizeBytes: number;
  /** The target of a hard or symbolic link. Links have no data. */
  readonly linkTarget?: string;
}

/**
 * Returns all regular files and links of an archive, by name. @throws Error when it is not a tar archive, is truncated
 * or has too many entries.
 */
export async function listTar(file: FileHandle): Promise<Map<string, TarFile>> {
  const files = new Map<string, TarFile>();
  const { size: archiveBytes } = await file.stat();
  for (let entry = await readEntry(file, 0); entry !== undefined; ) {
    const { header, offset } = entry;
    const sizeBytes = header.type === 'directory' ? 0 : (header.size ?? 0);
    if (offset + sizeBytes > archiveBytes)
      throw new Error(
        `the tar archive is truncated: an entry ends at byte ${offset + sizeBytes}, but the archive has only ${archiveBytes} bytes`,
      );
    const name = header.name.replace(/^(\.?\/)+/, '');
    if (header.type === 'file') files.set(name, { name, offset, sizeBytes });
    if (header.type === 'link' || header.type === 'symlink')
      files.set(name, { name, offset, sizeBytes: 0, linkTarget: header.linkname ?? '' });
    if (files.size > MAX_ENTRIES)
      throw new Error(`the tar archive has more than ${MAX_ENTRIES} files and links, which is the limit`);
    entry = await readEntry(file, offset + Math.ceil(sizeBytes / BLOCK_BYTES) * BLOCK_BYTES);
  }
  return files;
}

/**
 * Returns the entry whose headers begin at `start`, with the offset of its data, or undefined at the end of the
 * archive. A stream parser cannot seek, so each entry gets a new parser, which is destroyed once it has read the
 * headers.
 */
async function readEntry(file: FileHandle, start: number): Promise<{ header: Header; offset: number } | undefined> {
  const first = await readBlock(file, start);
  if (first === undefined || first.every((byte) => byte === 0)) return undefined;
  // Accepts archives from before ustar. The option is documented, but missing from the library's types.
  const parser = extract({ allowUnknownFormat: true } as object);
  const blocks = Readable.from(blocksFrom(file, start), { highWaterMark: 1 });
  try {
    return await new Promise((resolve, reject) => {
      parser.on('entry', (header, data) => resolve({ header, offset: start + data.offset + BLOCK_BYTES }));
      parser.on('finish', () => resolve(undefined));
      parser.on('error', (cause) =>
        reject(
          new Error(`the file is damaged or is not a tar archive: bad header at byte ${start}: ${cause.message}`, {
            cause,
          }),
        ),
      );
      blocks.on('error', reject).pipe(parser as unknown as NodeJS.WritableStream);
    });
  } finally {
    blocks.destroy();
    parser.destroy();
  }
}

async function* blocksFrom(file: FileHandle, start: number): AsyncGenerator<Buffer> {
  for (let offset = start; ; offset += BLOCK_BYTES) {
    const block = await readBlock(file, offset);
    if (block === undefined) return;
    yield block;
  }
}

async function readBlock(file: FileHandle, offset: number): Promise<Buffer | undefined> {
  const { buffer, bytesRead } = await file.read(Buffer.alloc(BLOCK_BYTES), 0, BLOCK_BYTES, offset);
  return bytesRead === BLOCK_BYTES ? buffer : undefined;
}
