/**
 * The files in which a container's log lies, oldest first: `0.log.20260102-030405123`, `0.log`, `1.log`. A file is known by its inode and its first line's
 * time, so that a name that changes changes nothing.
 */
import { open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

const fingerprintBytes = 48;
const logName = /^(\d+)\.log(?:\.(\d{8}-\d{9}))?(?:\.gz)?$/;

export interface LogFile {
  readonly path: string;
  /** `INODE:FIRST-TIME` */
  readonly key: string;
  /** Makes the ids of its lines unique, where the key does not. */
  readonly salt?: string;
  readonly attempt: number;
  sizeBytes: number;
  readonly modifiedMs: number;
}

/** Where the log of one writer lies. */
export interface LogFiles {
  path: string;
  /** Oldest first. Undefined when the folder is not there. */
  files(): Promise<LogFile[] | undefined>;
}

/** Reads from `at` into `block`, and returns the count. Undefined: the path leads to other content by now. */
export type ReadAt = (file: LogFile, at: number, block: Buffer) => Promise<number | undefined>;

export class LogFolder implements LogFiles {
  path: string;
  /** By inode: its fingerprint, as long as it is the same file. */
  readonly #known = new Map<number, { readonly bornMs: number; readonly key: string }>();

  constructor(path: string) {
    this.path = path;
  }

  /** Without compressed and empty ones. Undefined when the folder is not there. */
  async files(): Promise<LogFile[] | undefined> {
    for (let names = await this.#names(); names; ) {
      const files = await Promise.all(names.map((one) => this.#look(one)));
      const after = await this.#names();
      // A file that was renamed in between would be missing, and the one in its place would look like its successor.
      if (after?.join() === names.join()) return this.#remembered(files.filter((file) => file !== undefined));
      names = after;
    }
    return undefined;
  }

  async #names(): Promise<string[] | undefined> {
    const names = await readdir(this.path).catch(() => undefined);
    return names && logsInOrder(names).filter((name) => !name.endsWith('.gz'));
  }

  #remembered(files: LogFile[]): LogFile[] {
    if (this.#known.size > files.length) {
      const inodes = new Set(files.map(({ key }) => inodeOf(key)));
      for (const inode of this.#known.keys()) if (!inodes.has(inode)) this.#known.delete(inode);
    }
    return files;
  }

  async #look(name: string): Promise<LogFile | undefined> {
    const path = join(this.path, name);
    const stats = await stat(path).catch(() => undefined);
    if (!stats || stats.size === 0) return undefined;
    const { ino, birthtimeMs: bornMs, size: sizeBytes, mtimeMs: modifiedMs } = stats;
    const known = this.#known.get(ino);
    const key = known?.bornMs === bornMs ? known.key : await keyOf(path);
    if (key === undefined || inodeOf(key) !== ino) return undefined;
    this.#known.set(ino, { bornMs, key });
    return { path, key, attempt: Number.parseInt(name, 10), sizeBytes, modifiedMs };
  }
}

export function inodeOf(key: string): number {
  return Number(key.slice(0, key.indexOf(':')));
}

/** Of a container's folder: its logs, oldest first, with compressed ones. Pure. */
export function logsInOrder(names: readonly string[]): string[] {
  return names.filter((name) => logName.test(name)).sort((a, b) => (orderOf(a) < orderOf(b) ? -1 : 1));
}

/** By attempt, and within one by the time of rotation; the one without is the newest. */
function orderOf(name: string): string {
  const [, attempt = '', time = '~'] = logName.exec(name) ?? [];
  return `${attempt.padStart(10, '0')}${time}`;
}

/** See {@link LogFile.key}; `fingerprint`: what ends it. Undefined while there is no first line, or no file. */
export async function keyOf(path: string, fingerprint = /[ \n]/): Promise<string | undefined> {
  const file = await open(path, 'r').catch(() => undefined);
  if (!file) return undefined;
  try {
    const { ino } = await file.stat();
    const { bytesRead, buffer } = await file.read(Buffer.alloc(fingerprintBytes), 0, fingerprintBytes, 0);
    const text = buffer.toString('latin1', 0, bytesRead);
    const end = text.search(fingerprint);
    // A line that is still being written.
    if (end < 0 && bytesRead < fingerprintBytes) return undefined;
    return `${ino}:${end < 0 ? text : text.slice(0, end)}`;
  } finally {
    await file.close();
  }
}
