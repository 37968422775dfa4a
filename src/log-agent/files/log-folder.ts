/**
 * Lists a container's log files, oldest first: `0.log.20260102-030405123`, `0.log`, `1.log`. A file is identified by
 * its inode and the time of its first line, so renaming it has no effect.
 */
import { open, readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';

const fingerprintBytes = 48;
const logName = /^(\d+)\.log(?:\.(\d{8}-\d{9}))?(?:\.gz)?$/;

export interface LogFile {
  readonly path: string;
  /**
   * The file's identity, under which its position is saved: `INODE:FIRST-TIME` for a container log, usually
   * `generation:ID` for a node file.
   */
  readonly key: string;
  /** Makes the IDs of the file's lines unique if the key alone does not. */
  readonly salt?: string;
  readonly attempt: number;
  sizeBytes: number;
  readonly modifiedMs: number;
}

/** The files that make up one writer's log. */
export interface LogFiles {
  path: string;
  /** Returns the files oldest first, or undefined if the directory cannot be listed. */
  files(): Promise<LogFile[] | undefined>;
}

/** Reads from `at` into `block` and returns the byte count, or undefined if the path now has other content. */
export type ReadAt = (file: LogFile, at: number, block: Buffer) => Promise<number | undefined>;

export class LogFolder implements LogFiles {
  path: string;
  /** Caches each inode's key. The birth time detects a reused inode. */
  readonly #known = new Map<number, { readonly bornMs: number; readonly key: string }>();

  constructor(path: string) {
    this.path = path;
  }

  /**
   * Skips compressed files and those that have no key yet, such as empty ones. Returns undefined if the directory
   * cannot be listed.
   */
  async files(): Promise<LogFile[] | undefined> {
    for (let names = await this.#names(); names; ) {
      const files = await Promise.all(names.map((one) => this.#look(one)));
      const after = await this.#names();
      // Retry if the listing changed: a file renamed meanwhile would be missed, and its replacement mistaken for its
      // successor.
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

/** Returns the log files among a container directory's names, oldest first, including compressed ones. Pure. */
export function logsInOrder(names: readonly string[]): string[] {
  return names.filter((name) => logName.test(name)).sort((a, b) => (orderOf(a) < orderOf(b) ? -1 : 1));
}

/** Sorts by attempt, then by rotation time. The unrotated file is the newest. */
function orderOf(name: string): string {
  const [, attempt = '', time = '~'] = logName.exec(name) ?? [];
  return `${attempt.padStart(10, '0')}${time}`;
}

/**
 * Computes {@link LogFile.key} from the inode and a prefix of the content. `fingerprint` matches the end of that
 * prefix. Returns undefined if the file cannot be opened or the prefix is still incomplete.
 */
export async function keyOf(path: string, fingerprint = /[ \n]/): Promise<string | undefined> {
  const file = await open(path, 'r').catch(() => undefined);
  if (!file) return undefined;
  try {
    const { ino } = await file.stat();
    const { bytesRead, buffer } = await file.read(Buffer.alloc(fingerprintBytes), 0, fingerprintBytes, 0);
    const text = buffer.toString('latin1', 0, bytesRead);
    const end = text.search(fingerprint);
    // Returns no key while the identifying prefix is still being written.
    if (end < 0 && bytesRead < fingerprintBytes) return undefined;
    return `${ino}:${end < 0 ? text : text.slice(0, end)}`;
  } finally {
    await file.close();
  }
}
