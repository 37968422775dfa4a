/** Wraps a target for scheduled backups. It can hide manual backups and reserve free disk space. */
import { BackupError } from './backup-error.ts';
import { parseBackupName, scheduledName } from './format.ts';
import type { BackupTarget } from './target.ts';

export interface ScheduledTargetOptions {
  /** Adds the `-scheduled` suffix to the names of new backups, and lists only backups with that suffix. */
  readonly keepManual?: boolean | undefined;
  /** A write to a directory fails rather than leave less free space than this. */
  readonly minFreeBytes?: number | undefined;
}

export interface ScheduledTarget extends BackupTarget {
  /** The name under which `write` stores a backup. */
  storedName(name: string): string;
}

export function scheduledTarget(
  target: BackupTarget,
  { keepManual = false, minFreeBytes = 0 }: ScheduledTargetOptions,
): ScheduledTarget {
  const storedName = (name: string) => (keepManual ? scheduledName(name) : name);
  async function* withinSpace(content: AsyncIterable<Uint8Array>): AsyncGenerator<Uint8Array> {
    for await (const piece of content) {
      const freeBytes = minFreeBytes > 0 ? await target.freeBytes?.() : undefined;
      if (freeBytes !== undefined && freeBytes - piece.length < minFreeBytes)
        throw new BackupError(
          'unavailable',
          `a backup would leave less than ${Math.ceil(minFreeBytes / 2 ** 20)} MiB free in ${target.description}: ` +
            'free up disk space, or change backup.to with "trimast config set"',
        );
      yield piece;
    }
  }
  return {
    description: target.description,
    storedName,
    write: (name, content) => target.write(storedName(name), withinSpace(content)),
    list: async () => (await target.list()).filter(({ name }) => !keepManual || parseBackupName(name)?.scheduled),
    read: (name) => target.read(name),
    remove: (name) => target.remove(name),
  };
}
