/**
 * Cleans up what an earlier run of the driver left on a disk: ends its copier processes, thaws the volumes that were
 * being copied, frees their write traces, and removes unfinished volumes and snapshots.
 */
import { readMounts } from '../../lib/fs/mountinfo.ts';
import { run } from './commands.ts';
import type { Disk } from './disk.ts';
import { loopDevicesOf, placesOf } from './loop-devices.ts';
import { endOldCopiers } from './old-copiers.ts';
import type { AnyRecord } from './records.ts';
import { readUnfinished, removeUnfinished } from './shelf.ts';
import { removeTrace } from './write-tracker.ts';

export async function recoverDisk(disk: Disk): Promise<void> {
  const interrupted = await endOldCopiers((id) => disk.volumes.get(id) !== undefined);
  const sources = (await readUnfinished(disk.folder)).map(copiedVolume).filter((id) => id !== undefined);
  for (const id of new Set([...interrupted, ...sources])) {
    await thaw(disk.volumes.imageOf(id));
    await removeTrace(disk.volumes.imageOf(id));
  }
  await removeUnfinished(disk.folder);
}

function copiedVolume(record: AnyRecord): string | undefined {
  if ('volumeId' in record) return record.volumeId;
  return record.source?.kind === 'volume' ? record.source.id : undefined;
}

/** Thaws a volume whose copier may have been killed during the freeze. */
async function thaw(image: string): Promise<void> {
  const mounts = await readMounts();
  // The thaw fails harmlessly if the volume is not frozen.
  for (const device of await loopDevicesOf(image).catch(() => []))
    for (const place of placesOf(device, mounts).slice(0, 1))
      await run('fsfreeze', ['--unfreeze', place]).catch(() => undefined);
}
