/** Creates a file system on an empty device. */
import { realpath } from 'node:fs/promises';
import { KeyedSemaphore } from '../../lib/async/keyed-semaphore.ts';
import { runProgram } from '../../lib/process/run-program.ts';

const formatLimits = { timeoutMs: { none: 'a large disk is slow, and a half-formatted one may no longer look empty' } };
/** Longer than the two minutes for which iSCSI holds back a read while it reconnects. */
const probeLimits = { timeoutMs: 5 * 60_000, mayHangInKernel: true };
/** The exit code of `blkid` when it finds no signature on the device. */
const NOTHING_FOUND = 2;

/** Serializes formatting per disk, because two pods may start with the same one. */
const turns = new KeyedSemaphore();

export interface FormatOptions {
  /**
   * Whether the device is reachable from other nodes but meant for only one. If so, an ext4 file system gets
   * multi-mount protection.
   */
  readonly isForOneNode?: boolean;
  /** Identifies a disk that can appear as several devices. The default is the device's path without symlinks. */
  readonly diskId?: string;
}

/**
 * Formats the device, unless blkid finds a file system, a partition table or another signature on it.
 * @throws Error when the device cannot be read or formatted
 */
export async function formatIfEmpty(
  device: string,
  type: string,
  { isForOneNode, diskId }: FormatOptions = {},
): Promise<void> {
  const options = [...quiet(type), ...(isForOneNode && type === 'ext4' ? ['-O', 'mmp'] : [])];
  // If the device is missing, blkid or mkfs reports that.
  const disk = diskId ?? (await realpath(device).catch(() => device));
  await turns.run(disk, async () => {
    if (await isEmpty(device)) await runProgram(`mkfs.${type}`, [...options, device], formatLimits);
  });
}

async function isEmpty(device: string): Promise<boolean> {
  try {
    await runProgram('blkid', ['-p', '-s', 'TYPE', '-s', 'PTTYPE', '-o', 'export', device], probeLimits);
    return false;
  } catch (error) {
    if ((error as { code?: unknown }).code === NOTHING_FOUND) return true;
    throw error;
  }
}

/** Returns the options for a non-interactive mkfs. For ext file systems, no blocks are reserved for root. */
function quiet(type: string): string[] {
  return type.startsWith('ext') ? ['-q', '-F', '-m0'] : ['-q'];
}
