/** Rebuilds a volume's record from its image, so that a lost or damaged record does not lose the volume. */
import { open } from 'node:fs/promises';
import type { VolumeRecord } from './records.ts';

const volumeId = /^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
/** The offset and value of `s_magic` in the ext4 superblock. */
const ext4Magic = { offset: 1080, value: 0xef53 };

/**
 * Derives a record from the image, or returns undefined if `id` is not a volume ID or the image cannot be read. It
 * writes nothing, because the stored record may become readable again.
 */
export async function rebuildRecord(id: string, image: string): Promise<VolumeRecord | undefined> {
  const file = volumeId.test(id) ? await open(image, 'r').catch(() => undefined) : undefined;
  if (!file) return undefined;
  try {
    const { size } = await file.stat();
    const { buffer } = await file.read(Buffer.alloc(2), 0, 2, ext4Magic.offset);
    const isBlock = buffer.readUInt16LE() !== ext4Magic.value;
    const name = `recovered-${id}`;
    return { id, name, capacityBytes: size, isBlock, fileSystemBytes: 0, sharedBytes: 0, isRebuilt: true };
  } catch {
    // The caller reports the directory as unreadable.
    return undefined;
  } finally {
    await file.close();
  }
}
