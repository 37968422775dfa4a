import { storageErrorReason } from '../../raft/log-storage.ts';
import { DamagedSnapshotError } from '../../store/snapshot.ts';

/**
 * Whether the error proves that stored bytes differ from those written: in the log, a snapshot file or the state in it.
 */
export function isCorrupt(error: unknown): boolean {
  const reason = storageErrorReason(error);
  if (reason !== undefined) return reason === 'corrupt';
  for (let at = error; at instanceof Error; at = at.cause) {
    // RocksDB itself detected corruption, during any read.
    if ((at as { code?: unknown }).code === 'LEVEL_CORRUPTION') return true;
    if (at instanceof DamagedSnapshotError) return true;
  }
  return false;
}
