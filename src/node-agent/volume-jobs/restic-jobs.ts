/** Backup, restore and maintenance of the repository, on the node. */
import { rename, stat } from 'node:fs/promises';
import { dirname, join } from 'node:path';
import { deviceEntry, labelArguments, readCatalog, volumeEntry } from '../../backup/volumes/catalog.ts';
import type { JobRequests, JobResults } from '../../backup/volumes/jobs.ts';
import { type ResticOptions, resticMinor, runLocking, runRestic, shortTimeoutMs } from '../../backup/volumes/restic.ts';
import { expiredBackups } from '../../backup/volumes/retention.ts';
import { run } from '../../storage/local/commands.ts';
import { formatImage } from '../../storage/local/file-system.ts';
import { allocateImage, growImage, makeImage, writtenBytes } from '../../storage/local/images.ts';
import type { Transfers } from '../../storage/local/transfers.ts';
import { withBackupSource } from './backup-source.ts';
import type { HookRunner } from './hook-runner.ts';
import { type JobControl, mibText } from './job-table.ts';
import { withImage } from './private-mount.ts';

/** A job that hangs must not block the node's other backups for good. */
const longTimeoutMs = 48 * 3_600_000;
const progressEveryMs = 4_000;
const maxIdsPerCommand = 1_000;
const firstMinorWithSparse = 15;

export interface ResticJobContext extends JobControl {
  readonly disks: Transfers;
  readonly hooks: HookRunner;
  /** For restic's cache and the mount point. */
  readonly folder: string;
}

export async function backUp(job: JobRequests['backup'], context: ResticJobContext): Promise<JobResults['backup']> {
  const { folder, signal, report } = context;
  const { repository, claim } = job;
  await requireDirectory(repository.url);
  return withBackupSource(job, context, async ({ within, record: { isBlock, capacityBytes } }) => {
    let result: JobResults['backup'] | undefined;
    const onLine = (line: string) => {
      const message = parseMessage(line);
      if (message.message_type === 'status') report(`read ${mibText(message.bytes_done ?? 0)}`);
      if (message.snapshot_id)
        result = { snapshot: message.snapshot_id.slice(0, 8), bytes: message.total_bytes_processed ?? 0 };
    };
    const labels = labelArguments({ ...claim, isBlock, bytes: capacityBytes });
    const args = ['backup', '--json', '--cleanup-cache', ...labels, isBlock ? deviceEntry : volumeEntry];
    report('opening the repository');
    await runLocking(args, { repository, folder, signal, within, onLine, timeoutMs: longTimeoutMs });
    if (!result) throw new Error('restic ended without naming a snapshot');
    return result;
  });
}

export async function restore(job: JobRequests['restore'], context: ResticJobContext): Promise<object> {
  const { disks, folder, signal, report } = context;
  const { repository, volumeId: id, name, bytes, isBlock } = job;
  const claim = { namespace: job.namespace, name: job.claim };
  const record = {
    id,
    name,
    claim,
    capacityBytes: bytes,
    isBlock,
    fileSystemBytes: isBlock ? 0 : bytes,
    sharedBytes: 0,
  };
  await disks.add(record, async (image) => {
    const options: ResticOptions = { repository, folder, signal, timeoutMs: longTimeoutMs };
    await requireDirectory(repository.url);
    report('opening the repository');
    const stored = (await readCatalog(options)).find((one) => one.id.startsWith(job.snapshot));
    if (!stored) throw new Error(`the repository has no volume backup ${job.snapshot}`);
    if (stored.isBlock !== isBlock) throw new Error('the backup and the claim differ in volumeMode');
    if (isBlock && stored.bytes > bytes) throw new Error(`the backup needs ${stored.bytes} bytes`);
    const isSparse = (await resticMinor(options)) >= firstMinorWithSparse;
    // Without a lock, neither a dead cluster's locks nor read-only credentials are in the way.
    const args = ['restore', stored.id, '--no-lock', '--verify', '--quiet', ...(isSparse ? ['--sparse'] : [])];
    const target = isBlock ? join(dirname(image), deviceEntry) : image;
    const tell = async () => report(`restored ${mibText(await writtenBytes(target))}`);
    const telling = setInterval(() => void tell(), progressEveryMs);
    await (isBlock ? restoreDevice : restoreFiles)(args, options, image, bytes)
      .catch((cause: Error) => {
        if (!/no space left/i.test(cause.message)) throw cause;
        const holes = isSparse ? '' : ' (restic 0.14 fills the holes of sparse files)';
        throw new Error(`the files do not fit into ${mibText(bytes)}${holes}: restore with a larger --size`, { cause });
      })
      .finally(() => clearInterval(telling));
    await run('sync', [image]);
  });
  return {};
}

async function restoreFiles(args: readonly string[], options: ResticOptions, image: string, bytes: number) {
  await makeImage(image, bytes);
  await formatImage(image);
  await allocateImage(image);
  await runRestic([...args, '--target=.'], { ...options, within: withImage('writeFiles', image) });
}

async function restoreDevice(args: readonly string[], options: ResticOptions, image: string, bytes: number) {
  await runRestic([...args, `--target=${dirname(image)}`], options);
  await rename(join(dirname(image), deviceEntry), image);
  await growImage(image, bytes);
}

export async function maintain(job: JobRequests['maintain'], { folder, signal }: ResticJobContext): Promise<object> {
  const { repository, mayCreate, keep, prune } = job;
  const options: ResticOptions = { repository, folder, signal, timeoutMs: longTimeoutMs };
  await requireDirectory(mayCreate ? dirname(repository.url) : repository.url);
  if (mayCreate)
    await runRestic(['init'], { ...options, timeoutMs: shortTimeoutMs }).catch((error: Error) => {
      if (!/config file already exists|already initialized/.test(error.message)) throw error;
    });
  // This also proves the password.
  const stored = await readCatalog(options);
  const expired = keep ? expiredBackups(stored, keep, Date.now()).map(({ id }) => id) : [];
  for (let from = 0; from < expired.length; from += maxIdsPerCommand)
    await runLocking(['forget', '--quiet', ...expired.slice(from, from + maxIdsPerCommand)], options);
  if (prune) await runLocking(['prune', '--quiet'], options);
  return {};
}

/** A share that is not mounted must not be replaced by a directory on the node's own disk. */
async function requireDirectory(url: string): Promise<void> {
  if (!url.startsWith('/')) return;
  await stat(url).catch((cause: NodeJS.ErrnoException) => {
    throw new Error(`cannot use ${url} (${cause.code}): every node must have the same directory mounted`, { cause });
  });
}

interface ResticMessage {
  readonly message_type?: string;
  readonly bytes_done?: number;
  readonly snapshot_id?: string;
  readonly total_bytes_processed?: number;
}

function parseMessage(line: string): ResticMessage {
  try {
    return JSON.parse(line.slice(line.indexOf('{'))) ?? {};
  } catch {
    // Some notices are plain text despite --json.
    return {};
  }
}
