/** `local-path` ignores a claim's size, so its data may be larger. Trimast enforces it. */

const mib = 1024 * 1024;
/** The default of mkfs.ext4. */
const bytesPerInode = 16 * 1024;
/** For the journal and inode tables, and some room to go on writing. */
const overheadFactor = 1.25;
const overheadBytes = 8 * mib;

export interface Usage {
  readonly bytes: number;
  readonly files: number;
}

/** The size in MiB that holds the data, or undefined if the requested size does. */
export function enlargedMib(requestedBytes: number, { bytes, files }: Usage): number | undefined {
  const needed = Math.max(bytes, files * bytesPerInode) * overheadFactor + overheadBytes;
  return needed > requestedBytes ? Math.ceil(needed / mib) : undefined;
}

export function formatBytes(bytes: number): string {
  return bytes < 1024 * mib ? `${(bytes / mib).toFixed(1)} MiB` : `${(bytes / 1024 / mib).toFixed(2)} GiB`;
}
