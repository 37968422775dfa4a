/**
 * A log of the node and what rotation has made of it: `syslog.1` or `auth.log-20260102` beside `syslog`, `audit-2026-01-02T03-04-05Z.log` beside
 * `audit.log`. Compressed ones are left alone: they were read before.
 */
import { readdir, stat } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { keyOf, type LogFile, type LogFiles } from './log-folder.ts';

/** The first line, so far: times alone are the same in many of them. */
const fingerprintEnd = /\n/;

/** Matches the names that rotation gives to the file `current`. */
export function rotatedNames(current: string): RegExp {
  const extension = extname(current);
  const [name, stem] = [current, basename(current, extension)].map(RegExp.escape);
  return new RegExp(`^(?:${name}(?:[.-]\\d+)+|${stem}-[\\dTZ.:-]+${RegExp.escape(extension)})$`);
}

/** Keys files by inode and first line, as earlier agents did. `NodeFile` uses it to adopt their positions. */
export class PlainFiles implements LogFiles {
  path: string;
  readonly #name: string;
  readonly #rotated: RegExp;

  constructor(file: string) {
    this.path = dirname(file);
    this.#name = basename(file);
    this.#rotated = rotatedNames(this.#name);
  }

  async files(): Promise<LogFile[] | undefined> {
    const names = await readdir(this.path).catch(() => undefined);
    if (!names) return undefined;
    const own = names.filter((name) => name === this.#name || this.#rotated.test(name));
    const files = (await Promise.all(own.map((name) => this.#look(name)))).filter((file) => file !== undefined);
    const isCurrent = ({ path }: LogFile) => Number(basename(path) === this.#name);
    return files.sort((a, b) => isCurrent(a) - isCurrent(b) || a.modifiedMs - b.modifiedMs);
  }

  async #look(name: string): Promise<LogFile | undefined> {
    const path = join(this.path, name);
    const stats = await stat(path).catch(() => undefined);
    if (!stats?.isFile() || stats.size === 0) return undefined;
    // Never from memory: a file that was emptied in place is another one.
    const key = await keyOf(path, fingerprintEnd);
    return key === undefined ? undefined : { path, key, attempt: 0, sizeBytes: stats.size, modifiedMs: stats.mtimeMs };
  }
}
