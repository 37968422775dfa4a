/**
 * Follows the writes to a loop device through a private instance of the kernel's event tracing. A request is traced
 * when it completes, so a write is either in the image when tracking starts, or is traced later. `requireComplete`
 * detects lost events.
 */
import { closeSync, constants, existsSync, openSync, readSync } from 'node:fs';
import { mkdir, mkdtemp, rmdir, stat, writeFile } from 'node:fs/promises';
import { cpus, tmpdir } from 'node:os';
import { basename, dirname, join } from 'node:path';
import { sleep } from '../../lib/async/sleep.ts';
import { type ByteRange, ChangedChunks } from './changed-chunks.ts';
import { run } from './commands.ts';
import { type MountedVolume, writtenSectors } from './loop-devices.ts';

const systemTracing = '/sys/kernel/tracing';
const event = 'events/block/block_rq_complete';
/** The buffer size for all CPUs together, enough for about 300,000 requests. */
const bufferKib = 16 * 1024;
const leastBufferKibPerCpu = 512;
const drainEveryMs = 50;
/** The limit on reads per drain. It is high because the kernel returns only a page or two for each read. */
const maxReadsPerDrain = 10_000;
/** Removal is retried, because a child process holds the trace open for a moment between its fork and its exec. */
const removal = { tries: 20, pauseMs: 100 };

export interface WriteTracker {
  /** Returns ranges that cover the writes since the last call, rounded to whole chunks. */
  take(): ByteRange[];
  /** Call it while the volume is frozen, after `take`. @throws MissedWritesError unless every write was reported */
  requireComplete(): Promise<void>;
  stop(): Promise<void>;
}

/**
 * Returns undefined if the trace cannot be started, for example because the kernel lacks block tracing or does not
 * allow it.
 */
export async function trackWrites({ image, device }: MountedVolume): Promise<WriteTracker | undefined> {
  const changes = new ChangedChunks((await stat(image)).size);
  const pipe = await startTrace(image, device.number).catch(() => undefined);
  if (pipe === undefined) {
    await removeTrace(image);
    return undefined;
  }
  const sectorsAtStart = await writtenSectors(device);
  const buffer = Buffer.alloc(64 * 1024);
  let partial = '';
  const drain = () => {
    try {
      for (let reads = 0; reads < maxReadsPerDrain; reads++) {
        const length = readSync(pipe, buffer);
        if (length === 0) return;
        const lines = (partial + buffer.toString('latin1', 0, length)).split('\n');
        partial = lines.pop()!;
        for (const line of lines) changes.add(line);
      }
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EAGAIN') changes.add((error as Error).message);
    }
  };
  const draining = setInterval(drain, drainEveryMs);
  return {
    take() {
      drain();
      return changes.take();
    },
    async requireComplete() {
      // No write completes during a freeze, so an event that is still unread was missed by `take`.
      drain();
      if (changes.take().length > 0) changes.add('a write arrived during the freeze');
      changes.requireComplete((await writtenSectors(device)) - sectorsAtStart);
    },
    async stop() {
      clearInterval(draining);
      closeSync(pipe);
      await removeTrace(image);
    },
  };
}

/** Frees a volume's trace buffer, including one that a killed agent left. Never rejects, since there may be none. */
export async function removeTrace(image: string): Promise<void> {
  for (let tries = 0; tries < removal.tries; tries++) {
    try {
      return await rmdir(await instanceOf(image));
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'EBUSY') return;
      await sleep(removal.pauseMs);
    }
  }
}

/**
 * Starts tracing the device. Resolves to a file descriptor that yields one line for each completed request other than a
 * read.
 */
async function startTrace(image: string, deviceNumber: string): Promise<number> {
  await removeTrace(image);
  const instance = await instanceOf(image);
  await mkdir(instance);
  const [major = 0, minor = 0] = deviceNumber.split(':').map(Number);
  const settings = {
    buffer_size_kb: Math.max(leastBufferKibPerCpu, Math.floor(bufferKib / Math.max(1, cpus().length))),
    // Omits process names from the trace, because pods can set them to any text.
    'options/context-info': 0,
    [`${event}/filter`]: `dev == ${major * 2 ** 20 + minor} && !(rwbs ~ "R*")`,
    [`${event}/enable`]: 1,
    tracing_on: 1,
  };
  for (const [name, value] of Object.entries(settings)) await writeFile(join(instance, name), String(value));
  return openSync(join(instance, 'trace_pipe'), constants.O_RDONLY | constants.O_NONBLOCK);
}

let ownMount: Promise<string> | undefined;

async function instanceOf(image: string): Promise<string> {
  const name = `instances/trimast-${basename(dirname(image))}`;
  if (existsSync(join(systemTracing, 'instances'))) return join(systemTracing, name);
  ownMount ??= mountTracing().catch((error: unknown) => {
    ownMount = undefined;
    throw error;
  });
  return join(await ownMount, name);
}

/** Mounts tracefs on hosts that lack it. Only a file descriptor holds the mount, so it disappears with this process. */
async function mountTracing(): Promise<string> {
  const directory = await mkdtemp(join(tmpdir(), 'trimast-tracing-'));
  try {
    await run('mount', ['-t', 'tracefs', 'tracefs', directory]);
    const descriptor = openSync(directory, constants.O_RDONLY | constants.O_DIRECTORY);
    await run('umount', ['--lazy', directory]);
    return `/proc/self/fd/${descriptor}`;
  } finally {
    await rmdir(directory);
  }
}
