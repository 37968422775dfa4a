/**
 * Protects the volumes of a disk from a temporary reflink snapshot whose full size could not be reserved. Each shared
 * block that the volume overwrites takes new space, and on a full disk the volume's writes would fail. A guard process
 * empties the snapshot well before that, and also when the agent dies.
 */
import { statfs } from 'node:fs/promises';
import { dirname } from 'node:path';
import { startGuard } from './guard-process.ts';

const mib = 1024 ** 2;
export const leastRoomForChangesBytes = 256 * mib;
/**
 * The upper bound on the safety margin, which is otherwise three quarters of the reservation. The margin absorbs the
 * writes that happen before the guard reacts.
 */
const maxMarginBytes = 4096 * mib;

const guarding = `
echo watching
verdict=dropped
while free=$(stat -f -c '%a * %S' "$2") && [ $(($free)) -ge "$3" ]; do
  timeout --foreground -s KILL 0.1 cat <&3 >/dev/null 2>&1 && { verdict=kept; break; }
done
truncate -c -s 0 "$1"
echo $verdict`;

export interface SpaceGuard {
  /** Aborted when the guard process ends, which means that the snapshot has been dropped or released. */
  readonly signal: AbortSignal;
  /** Empties the snapshot. @throws Error if the guard had already dropped it */
  release(): Promise<void>;
}

/** `roomBytes` is the space that the caller has reserved on the snapshot's disk. The snapshot need not exist yet. */
export async function guardSpace(snapshot: string, roomBytes: number): Promise<SpaceGuard> {
  const changesBytes = Math.floor(Math.max(roomBytes / 4, roomBytes - maxMarginBytes));
  const { bavail, bsize } = await statfs(dirname(snapshot));
  const floorBytes = bavail * bsize - changesBytes;
  const guard = startGuard('trimast-space', guarding, [snapshot, dirname(snapshot), String(floorBytes)]);
  const dropped = new Error(
    `the snapshot was dropped to keep the disk from filling up: ${Math.round(changesBytes / mib)} MiB were available for changes to the volume`,
  );
  const lost = new AbortController();
  void guard.ended.then(() => lost.abort(dropped));
  if (!(await guard.printed('watching')))
    throw new Error(`cannot monitor the disk's free space: ${(await guard.release()).join(' ')}`);
  return {
    signal: lost.signal,
    async release() {
      if (!(await guard.release()).includes('kept')) throw dropped;
    },
  };
}
