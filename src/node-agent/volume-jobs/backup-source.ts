/** Makes a volume's data readable for one backup. */
import type { Consistency } from '../../backup/volumes/consistency.ts';
import type { JobRequests } from '../../backup/volumes/jobs.ts';
import { inodeCount } from '../../storage/local/file-system.ts';
import type { VolumeRecord } from '../../storage/local/records.ts';
import type { Transfers } from '../../storage/local/transfers.ts';
import type { HookRunner } from './hook-runner.ts';
import type { JobControl } from './job-table.ts';
import { withImage } from './private-mount.ts';

export interface BackupSource {
  readonly record: VolumeRecord;
  readonly consistency: Consistency;
  /** The number of inodes of the file system, used or free. 0 for a block volume. */
  readonly inodes: number;
  /** Aborted when the job is canceled or the source becomes invalid. The reader must then end its command. */
  readonly signal: AbortSignal;
  /** A command prefix. The command that follows it finds the data in its working directory. */
  readonly within: readonly string[];
}

export interface SourceContext extends JobControl {
  readonly disks: Transfers;
  readonly hooks: HookRunner;
}

/** What `read` has read is a valid backup only if the returned promise resolves. */
export function withBackupSource<T>(
  job: JobRequests['backup'],
  { disks, hooks, signal, report }: SourceContext,
  read: (source: BackupSource) => Promise<T>,
): Promise<T> {
  report('taking a snapshot');
  return disks.withSnapshot(
    job.volumeId,
    (take) => hooks.around(job.claim.namespace, job.hooks, take, signal),
    async ({ image, record }) => {
      const within = withImage(record.isBlock ? 'readDevice' : 'readFiles', image);
      const inodes = record.isBlock ? 0 : await inodeCount(image);
      return read({ record, consistency: 'snapshot', inodes, signal, within });
    },
  );
}
