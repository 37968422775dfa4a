/**
 * Watches a directory of static pod manifests through inotify, and polls it every 20 s, which also finds a newly
 * created directory. If a file becomes unreadable or invalid, the pod that it last described stays unchanged.
 */

import { type FSWatcher, watch } from 'node:fs';
import { mkdir, readdir, readFile, stat } from 'node:fs/promises';
import { join } from 'node:path';
import type { Clock } from '../../lib/clock.ts';
import { decodeText } from '../../lib/config/decode-text.ts';
import type { Logger } from '../../lib/logger.ts';
import type { WantedPod } from '../pod/types.ts';
import { configAnnotations } from './annotations.ts';

const LOOK_INTERVAL_MS = 20_000;
/** Changes within this time are handled together. */
const SETTLE_MS = 50;
/** The same limit as in kubelet. */
const MAX_MANIFEST_BYTES = 10 << 20;
const MAX_MANIFESTS = 500;

export interface ManifestFolderOptions {
  readonly folder: string;
  readonly nodeName: string;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Called with all pods after the first scan, and whenever a pod is added, changed or removed. */
  readonly onChange: (pods: readonly WantedPod[]) => void;
  /**
   * Called for a problem such as an invalid or unreadable file, a duplicate pod or too many files. A problem that lasts
   * is reported only once.
   */
  readonly onProblem: (message: string) => void;
}

interface Manifest {
  readonly text: string;
  /** Undefined if the file has never been valid. */
  readonly pod: WantedPod | undefined;
}

export class ManifestFolder {
  readonly #options: ManifestFolderOptions;
  #manifests = new Map<string, Manifest>();
  #published: readonly WantedPod[] | undefined;
  /** The problems reported by the last scan, so that a lasting problem is reported only once. */
  #lastProblems = new Set<string>();
  #currentProblems = new Set<string>();
  #watcher: FSWatcher | undefined;
  #cancelScan: (() => void) | undefined;
  #scanning: Promise<void> | undefined;
  #stopped = false;

  constructor(options: ManifestFolderOptions) {
    this.#options = options;
  }

  /** Resolves after the first scan of the directory. */
  async start(): Promise<void> {
    await mkdir(this.#options.folder, { recursive: true, mode: 0o700 }).catch((error: unknown) =>
      this.#options.logger.warn({ err: error }, 'cannot create the static pod directory'),
    );
    await this.#scan();
  }

  stop(): void {
    this.#stopped = true;
    this.#watcher?.close();
    this.#cancelScan?.();
  }

  #scan(): Promise<void> {
    this.#scanning ??= this.#read().finally(() => {
      this.#scanning = undefined;
      this.#scanIn(LOOK_INTERVAL_MS);
    });
    return this.#scanning;
  }

  #scanIn(delayMs: number): void {
    this.#cancelScan?.();
    if (!this.#stopped) this.#cancelScan = this.#options.clock.setTimer(delayMs, () => void this.#scan());
  }

  async #read(): Promise<void> {
    const { folder, logger } = this.#options;
    // Starts the watch before reading, so that no change is missed in between.
    this.#follow();
    try {
      const names = (await readdir(folder)).filter((name) => !name.startsWith('.')).sort();
      if (names.length > MAX_MANIFESTS)
        this.#problem(
          `the static pod directory "${folder}" has ${names.length} files; only the first ${MAX_MANIFESTS} are read`,
        );
      const manifests = new Map<string, Manifest>();
      for (const name of names.slice(0, MAX_MANIFESTS)) {
        const manifest = await this.#manifest(join(folder, name));
        if (manifest) manifests.set(name, manifest);
      }
      this.#manifests = manifests;
    } catch (error) {
      const isGone = (error as NodeJS.ErrnoException).code === 'ENOENT';
      if (isGone) this.#manifests = new Map();
      else logger.error({ err: error }, 'cannot read the static pod directory: static pods stay unchanged');
    }
    if (!this.#stopped) this.#publish();
  }

  #follow(): void {
    if (this.#watcher || this.#stopped) return;
    const end = () => {
      this.#watcher?.close();
      this.#watcher = undefined;
    };
    try {
      // Removing the directory causes a rename event for the directory itself. The next scan then watches its
      // replacement.
      this.#watcher = watch(this.#options.folder, (event, name) => {
        if (event === 'rename' && (name === null || this.#options.folder.endsWith(`/${name}`))) end();
        this.#scanIn(SETTLE_MS);
      });
      this.#watcher.on('error', end);
    } catch (error) {
      this.#options.logger.debug({ err: error }, 'cannot watch the static pod directory');
    }
  }

  /**
   * Returns undefined if the path is missing or not a regular file. If the file cannot be read, returns the result of
   * the previous scan, if any.
   */
  async #manifest(path: string): Promise<Manifest | undefined> {
    const name = path.slice(this.#options.folder.length + 1);
    const before = this.#manifests.get(name);
    try {
      const found = await stat(path);
      if (!found.isFile()) return undefined;
      if (found.size > MAX_MANIFEST_BYTES) throw new Error(`the file is larger than ${MAX_MANIFEST_BYTES} bytes`);
      const text = decodeText(await readFile(path));
      if (text === before?.text) return before;
      return { text, pod: (await this.#parse(text, path)) ?? before?.pod };
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
      this.#problem(`cannot read the static pod manifest "${path}": ${String(error)}`);
      return before;
    }
  }

  async #parse(text: string, path: string): Promise<WantedPod | undefined> {
    const { nodeName, clock } = this.#options;
    // An editor may create the file before it writes the content.
    if (text.trim() === '') return undefined;
    try {
      // Loads the pod decoder and validator lazily, because most nodes have no static pods.
      const { podOfManifest } = await import('./manifest.ts');
      const pod = podOfManifest(text, path, nodeName);
      const seen = { [configAnnotations.seen]: new Date(clock.nowMs()).toISOString() };
      return { ...pod, metadata: { ...pod.metadata, annotations: { ...pod.metadata.annotations, ...seen } } };
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error);
      this.#problem(`cannot load the static pod manifest "${path}": ${reason}`);
      return undefined;
    }
  }

  #publish(): void {
    const pods = new Map<string, WantedPod>();
    for (const [file, { pod }] of this.#manifests) {
      if (!pod) continue;
      const key = `${pod.metadata.namespace}/${pod.metadata.name}`;
      if (pods.has(key))
        this.#problem(`ignoring the static pod manifest "${file}": another manifest already defines pod ${key}`);
      else pods.set(key, pod);
    }
    this.#lastProblems = this.#currentProblems;
    this.#currentProblems = new Set();
    const all = [...pods.values()];
    if (this.#published?.length === all.length && all.every((pod, i) => pod === this.#published?.[i])) return;
    this.#published = all;
    this.#options.onChange(all);
  }

  #problem(message: string): void {
    this.#currentProblems.add(message);
    if (this.#lastProblems.has(message)) return;
    this.#options.logger.warn(message);
    this.#options.onProblem(message);
  }
}
