/** Creates a file system on an empty device. */
import { runProgram } from '../../lib/process/run-program.ts';

const formatLimits = { timeoutMs: { none: 'a large disk is slow, and a half-formatted one may no longer look empty' } };
/** Longer than the two minutes for which iSCSI holds back a read while it reconnects. */
const probeLimits = { timeoutMs: 5 * 60_000, mayHangInKernel: true };
/** The exit code of `blkid` when it finds no signature on the device. */
const NOTHING_FOUND = 2;

/** Serializes formatting, because two pods may start with the same device. */
let last: Promise<void> = Promise.resolve();

export interface FormatOptions {
  /**
   * Whether the device is reachable from other nodes but meant for only one. If so, an ext4 file system gets
   * multi-mount protection.
   */
  readonly isForOneNode?: boolean;
}

/**
 * Formats the device, unless blkid finds a file system, a partition table or another signature on it.
 * @throws Error when the device cannot be read or formatted
 */
export function formatIfEmpty(device: string, type: string, { isForOneNode }: FormatOptions = {}): Promise<void> {
  const options = [...quiet(type), ...(isForOneNode && type === 'ext4' ? ['-O', 'mmp'] : [])];
  const formatted = last.then(async () => {
    if (await isEmpty(device)) await runProgram(`mkfs.${type}`, [...options, device], formatLimits);
  });
  last = formatted.catch(() => undefined);
  return formatted;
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
