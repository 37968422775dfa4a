/** Finds the block device of a LUN, and waits for it if the kernel has not created it yet. */
import { stat } from 'node:fs/promises';
import { join } from 'node:path';
import { watchDirectory } from '../../../../lib/fs/watch-directory.ts';
import { type Login, multipathOf, readSessions, sessionOf } from './sessions.ts';
import type { Target } from './target.ts';

/** The locations of /sys and /dev. Only tests use others. */
export interface DeviceFolders {
  readonly sys: string;
  readonly dev: string;
}

/** The time allowed for a new disk's device node to appear, and for multipathd to combine its paths. */
const APPEARS_WITHIN_MS = 10_000;

/** Returns the path of the LUN's block device. @throws Error when the LUN does not appear in time */
export async function diskOf(
  { sys, dev }: DeviceFolders,
  target: Target,
  logins: readonly Login[],
  withinMs = APPEARS_WITHIN_MS,
): Promise<string> {
  const pathTo = async (disk: string) => {
    const path = join(dev, disk);
    return (await stat(path).catch(() => undefined)) ? path : undefined;
  };
  const disks = async () => {
    const sessions = await readSessions(sys);
    return logins.flatMap((login) => sessionOf(sessions, login)?.disks.get(target.lun) ?? []);
  };
  const found = await awaitChange(dev, withinMs, async () => {
    const [first, ...more] = await disks();
    if (first === undefined) return undefined;
    const multipath = await multipathOf(sys, first);
    if (multipath === undefined && more.length > 0) return undefined;
    return pathTo(multipath ?? first);
  });
  // If the wait timed out, falls back to the first path, if there is one: multipathd may be ignoring this disk. Other
  // pods choose the same path.
  const [first] = found === undefined ? await disks() : [];
  const path = found ?? (first === undefined ? undefined : await pathTo(first));
  if (path === undefined)
    throw new Error(
      `iSCSI target "${target.name}" at ${logins[0]?.portal} shows no LUN ${target.lun} to this node: ` +
        'check that the volume\'s "lun" exists on the target, and that the target lets this node\'s initiator access it',
    );
  return path;
}

/** Calls `look` now and after every change in the directory, until it finds something or the time is up. */
async function awaitChange<T>(
  folder: string,
  withinMs: number,
  look: () => Promise<T | undefined>,
): Promise<T | undefined> {
  let isOver = false;
  let hasChanged = false;
  let wake = () => {};
  const timer = setTimeout(() => {
    isOver = true;
    wake();
  }, withinMs);
  const stopWatching = watchDirectory(folder, () => {
    hasChanged = true;
    wake();
  });
  try {
    for (;;) {
      hasChanged = false;
      const found = await look();
      if (found !== undefined || isOver) return found;
      if (!hasChanged) await new Promise<void>((resolve) => (wake = resolve));
    }
  } finally {
    clearTimeout(timer);
    stopWatching();
  }
}
