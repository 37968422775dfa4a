import { storageErrorReason } from '../../raft/log-storage.ts';
import { DamagedSnapshotError } from '../../store/snapshot.ts';

/** Bytes are not what was written: in the log, in a snapshot's file or in the state that it holds. */
export function isCorrupt(error: unknown): boolean {
  const reason = storageErrorReason(error);
  if (reason !== undefined) return reason === 'corrupt';
  for (let at = error; at instanceof Error; at = at.cause) {
    // RocksDB's own finding, whoever was reading.
    if ((at as { code?: unknown }).code === 'LEVEL_CORRUPTION') return true;
    if (at instanceof DamagedSnapshotError) return true;
  }
  return false;
}
