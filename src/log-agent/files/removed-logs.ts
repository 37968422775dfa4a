/**
 * Keeps the logs of deleted pods. Their directories move to `.removed/` under the logs root. They stay until every
 * pipeline has sent them and a minimum time for users to read them has passed, or until a limit in `kept-files.ts` is
 * exceeded. `pod.json` in each identifies the pod.
 */
import { mkdir, readdir, readFile, rename, rm, stat, writeFile } from 'node:fs/promises';
import { basename, join } from 'node:path';
import type { LoggedPod } from '../pod-choice.ts';

const folderName = '.removed';
const podFile = 'pod.json';

export interface RemovedLog {
  readonly folder: string;
  readonly pod: LoggedPod;
  readonly removedAtMs: number;
  readonly sizeBytes: number;
}

type OnUnreadable = (folder: string, error: unknown) => void;

export class RemovedLogs {
  readonly #root: string;

  /** `logsRoot` is the directory that holds all pods' logs. */
  constructor(logsRoot: string) {
    this.#root = join(logsRoot, folderName);
  }

  /** Moves a pod's log directory to `.removed/`. Returns undefined if it does not exist. */
  async take(folder: string, pod: LoggedPod, nowMs: number): Promise<RemovedLog | undefined> {
    if (!(await stat(folder).catch(() => undefined))) return undefined;
    await mkdir(this.#root, { recursive: true, mode: 0o755 });
    // Synced, because `list` deletes logs whose pod.json a power cut has emptied.
    await writeFile(join(folder, podFile), JSON.stringify({ version: 1, pod, removedAtMs: nowMs }), { flush: true });
    // The timestamp keeps the name unique, because a static pod is recreated with the same UID.
    const target = join(this.#root, `${basename(folder)}_${nowMs}`);
    await rename(folder, target);
    return { folder: target, pod, removedAtMs: nowMs, sizeBytes: await sizeOf(target) };
  }

  /**
   * Lists the removed logs on disk, including those left by earlier agent processes. Unreadable logs are skipped, and
   * are also deleted if their `pod.json` is missing or invalid.
   */
  async list(onUnreadable?: OnUnreadable): Promise<RemovedLog[]> {
    const names = await readdir(this.#root).catch(() => []);
    const found = await Promise.all(names.map((name) => this.#read(join(this.#root, name), onUnreadable)));
    return found.filter((one) => one !== undefined);
  }

  async delete({ folder }: RemovedLog): Promise<void> {
    await rm(folder, { recursive: true, force: true });
  }

  /** Returns the paths of all log files of the pod. */
  async files({ folder }: RemovedLog): Promise<string[]> {
    return logsBelow(folder);
  }

  async #read(folder: string, onUnreadable: OnUnreadable | undefined): Promise<RemovedLog | undefined> {
    try {
      const { pod, removedAtMs } = JSON.parse(await readFile(join(folder, podFile), 'utf8')) as RemovedLog;
      return { folder, pod, removedAtMs, sizeBytes: await sizeOf(folder) };
    } catch (error) {
      onUnreadable?.(folder, error);
      // Delete the logs only if pod.json is missing or invalid, because they then belong to no known pod. Any other
      // error may be temporary.
      const { code, path } = error as NodeJS.ErrnoException;
      if (error instanceof SyntaxError || (code === 'ENOENT' && path === join(folder, podFile)))
        await rm(folder, { recursive: true, force: true });
      return undefined;
    }
  }
}

async function logsBelow(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { recursive: true, withFileTypes: true }).catch(() => []);
  return entries
    .filter((entry) => entry.isFile() && entry.name !== podFile)
    .map(({ parentPath, name }) => join(parentPath, name));
}

async function sizeOf(folder: string): Promise<number> {
  const sizes = await Promise.all((await logsBelow(folder)).map(async (path) => (await stat(path)).size));
  return sizes.reduce((sum, size) => sum + size, 0);
}
