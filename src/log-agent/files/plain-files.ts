/**
 * Lists a node log file and its rotated versions: `syslog.1` for `syslog`, `auth.log-20260102` for `auth.log`,
 * `audit-2026-01-02T03-04-05Z.log` for `audit.log`. Compressed files are ignored, because their content is normally
 * read before it is compressed.
 */
import { readdir, stat } from 'node:fs/promises';
import { basename, dirname, extname, join } from 'node:path';
import { keyOf, type LogFile, type LogFiles } from './log-folder.ts';

/** The fingerprint extends to the end of the first line, because timestamps alone are often not unique. */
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
    // Never cache the key: a file that was truncated in place counts as a new file.
    const key = await keyOf(path, fingerprintEnd);
    return key === undefined ? undefined : { path, key, attempt: 0, sizeBytes: stats.size, modifiedMs: stats.mtimeMs };
  }
}
