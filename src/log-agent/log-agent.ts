/**
 * Ships this node's logs as the LogPipelines specify. It tracks each container's log directory, runs a shipper per
 * pipeline for the matching logs, and decides which files log rotation may delete (`kept-files.ts`).
 */
import { mkdirSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { basename, dirname, join } from 'node:path';
import { type LogPipeline, logSystemNamespace } from '../api/log-pipelines/types.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { transformation } from './events/transform.ts';
import { ContainerLog } from './files/container-log.ts';
import { isPattern } from './files/file-patterns.ts';
import { NodeFile } from './files/node-file.ts';
import { PatternWatcher } from './files/pattern-watcher.ts';
import { Positions } from './files/positions.ts';
import { type RemovedLog, RemovedLogs } from './files/removed-logs.ts';
import { KeptFiles } from './kept-files.ts';
import {
  nodeFile,
  nodeFilesOf,
  type SpooledKind,
  sourceOfKind,
  spooledKinds,
  spoolOf,
  takesOther,
  wants,
} from './other-logs.ts';
import type { LogOutput } from './outputs/output.ts';
import { type DropTotal, PipelineNotes } from './pipeline-notes.ts';
import { type LoggedPod, namedFormat, takesLogsOf } from './pod-choice.ts';
import type { LogRecord } from './record.ts';
import { type LoggedContainer, nameOf, type RunningPipeline, sinceMsOf, sourceOf } from './running-pipeline.ts';
import { Shipper } from './shipping/shipper.ts';
import { hasJournal, JournalReader } from './sources/journal.ts';
import { Spool } from './spool/spool.ts';
import { maxSpooledBytes, splitRecord, spooledTransform } from './spool/spooled-record.ts';

export interface LogAgentOptions {
  readonly node: string;
  /** Contains one directory per pod, named `NAMESPACE_NAME_UID`. */
  readonly logsRoot: string;
  /** The directory for the log agent's own state. */
  readonly dataDir: string;
  /** The disk limit for rotated files that are kept because they are unsent, plus the logs of deleted pods. */
  readonly maxKeptBytes: number;
  /** The minimum time to keep the logs of deleted pods, unless the limits on disk use, age or number are exceeded. */
  readonly removedPodLogMs: number;
  /** The log files of Trimast's own processes on this machine. */
  readonly memberLogs?: readonly string[];
  /** Returns undefined if the node does not know the pod. */
  podOf(uid: string): LoggedPod | undefined;
  /** @throws Error if the output's settings are invalid */
  createOutput(pipeline: LogPipeline): LogOutput;
  /**
   * Reports a pipeline's state, such as the outcome of sending or a failure to start. `problem` is undefined while it
   * delivers.
   */
  onState(pipeline: LogPipeline, problem: string | undefined): void;
  /** Called when a pipeline's total of dropped events grows, and when a pipeline with a nonzero total starts. */
  onDropped?(pipeline: LogPipeline, total: DropTotal): void;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface RemovedPod extends Pick<LoggedPod, 'namespace' | 'name' | 'uid' | 'labels'> {
  /** Unique on this node. */
  readonly id: string;
  /** Contains one subdirectory per container. */
  readonly folder: string;
  readonly containers: readonly string[];
  readonly removedAtMs: number;
}

const missingReason =
  'the node deleted log files before they were sent, usually because they exceeded housekeeping.unsentLogMaxBytes';

export class LogAgent {
  readonly #options: LogAgentOptions;
  readonly #positions: Positions;
  readonly #notes: PipelineNotes;
  readonly #patterns: PatternWatcher;
  readonly #removed: RemovedLogs;
  /** Keyed by `UID/CONTAINER`, or by path for deleted pods and for other logs. */
  readonly #containers = new Map<string, LoggedContainer>();
  readonly #pipelines = new Map<string, RunningPipeline>();
  /** The keys of containers whose pod metadata has changed, so that their readers must be recreated. */
  readonly #changed = new Set<string>();
  readonly #spools = new Map<SpooledKind, Spool>();
  #journal: JournalReader | undefined;
  #found: Promise<void> | undefined;
  readonly files: KeptFiles;
  #isKnown = false;
  readonly #firstSet = Promise.withResolvers<void>();
  #set: Promise<void> = Promise.resolve();

  /** @throws Error if the state on disk cannot be read */
  constructor(options: LogAgentOptions) {
    this.#options = options;
    const { dataDir, logsRoot } = options;
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
    this.#positions = new Positions(join(dataDir, 'positions.jsonl'), (error) =>
      options.logger.warn(
        { err: error },
        'cannot save the log positions; after a restart, some lines may be sent again',
      ),
    );
    this.#notes = new PipelineNotes(this.#positions);
    this.#patterns = new PatternWatcher(options.clock, options.logger, () => this.#findNodeFiles());
    this.#removed = new RemovedLogs(logsRoot);
    this.files = new KeptFiles({
      ...options,
      positions: this.#positions,
      removed: this.#removed,
      containers: this.#containers,
      pipelines: this.#pipelines,
      isKnown: () => this.#isKnown,
      onMissing: (pipeline, lines) => this.#countDrops(pipeline, lines, missingReason),
      onDeleted: ({ folder }) => {
        for (const key of this.#containers.keys()) if (key.startsWith(`${folder}/`)) this.#containers.delete(key);
        this.#share();
      },
    });
  }

  /**
   * Resolves once the existing logs have been discovered. Discovery starts on first use, because the pods are not known
   * earlier.
   */
  get #started(): Promise<void> {
    const { logger } = this.#options;
    this.#found ??= this.#find().catch((error) => logger.error({ err: error }, 'cannot list the existing pod logs'));
    return this.#found;
  }

  /**
   * `isWhole` means that a master has confirmed the list as complete. Until then, files that an unknown pipeline may
   * need are kept.
   */
  setPipelines(pipelines: readonly LogPipeline[], isWhole = true): Promise<void> {
    // Serialize the updates, so that the last one wins.
    this.#set = this.#set.then(() => this.#setPipelines(pipelines, isWhole));
    return this.#set;
  }

  async #setPipelines(pipelines: readonly LogPipeline[], isWhole: boolean): Promise<void> {
    await this.#markStarts(pipelines);
    const wanted = new Map(pipelines.map((pipeline) => [nameOf(pipeline), pipeline]));
    const ended = [...this.#pipelines.values()].filter(({ name, pipeline }) => !isSame(wanted.get(name), pipeline));
    for (const { name } of ended) this.#pipelines.delete(name);
    await Promise.all(ended.map(({ shipper }) => shipper?.stop()));
    await this.#started;
    for (const [name, pipeline] of wanted) if (!this.#pipelines.has(name)) this.#start(name, pipeline);
    this.#isKnown ||= isWhole;
    if (isWhole) this.#notes.keepOnly(new Set(wanted.keys()));
    this.#findNodeFiles();
    this.#firstSet.resolve();
    await this.#followJournal();
  }

  /**
   * Spools events that do not come from containers, for the pipelines that select their source. Resolves once they are
   * on disk.
   *
   * @throws Error if no pipeline selects the source or the write fails; the caller keeps the events and retries
   */
  async take(kind: SpooledKind, records: readonly LogRecord[]): Promise<void> {
    await this.#firstSet.promise;
    const isWanted = [...this.#pipelines.values()].some(({ pipeline }) => takesOther(pipeline, { kind }, []));
    if (!isWanted) throw new Error(`no LogPipeline reads the source "${sourceOfKind[kind]}"`);
    const container = spoolOf(this.#options.dataDir, kind);
    const spool = this.#spools.get(kind) ?? new Spool(container.folder, this.files);
    this.#spools.set(kind, spool);
    await spool.add(records);
    if (this.#containers.has(container.folder)) return;
    this.#containers.set(container.folder, container);
    this.#share();
  }

  /**
   * Records where new pipelines begin in their node files. This happens right away, because after a receiver outage a
   * shipper may first read a file much later.
   */
  async #markStarts(pipelines: readonly LogPipeline[]): Promise<void> {
    const { memberLogs = [], logger } = this.#options;
    this.#patterns.set(pipelines.flatMap((pipeline) => nodeFilesOf(pipeline, memberLogs)).filter(isPattern));
    for (const pipeline of pipelines) {
      const { name, own } = this.#nodeFilesOf(pipeline);
      for (const file of own) {
        if (this.#pipelines.get(name)?.containers.has(file) || this.#notes.isNewFile(name, file)) continue;
        await new NodeFile({ file, pipeline: name, positions: this.#positions })
          .markStart()
          .catch((error) => logger.warn({ err: error, file }, 'cannot read a node log file; retrying later'));
      }
    }
  }

  /** `named` lists the pipeline's paths and patterns, and `own` the files after expanding the patterns. */
  #nodeFilesOf(pipeline: LogPipeline): { name: string; named: readonly string[]; own: ReadonlySet<string> } {
    const named = nodeFilesOf(pipeline, this.#options.memberLogs ?? []);
    const own = new Set(named.flatMap((one) => (isPattern(one) ? this.#patterns.filesOf(one) : one)));
    return { name: nameOf(pipeline), named, own };
  }

  #findNodeFiles(): void {
    const wanted = [...this.#pipelines.values()].map(({ pipeline }) => this.#nodeFilesOf(pipeline));
    const files = new Set(wanted.flatMap(({ own }) => [...own]));
    for (const [key, { other }] of this.#containers)
      if (other?.file !== undefined && !files.has(other.file)) this.#containers.delete(key);
    for (const file of files) if (!this.#containers.has(file)) this.#containers.set(file, nodeFile(file));
    this.#share();
    // Do this after the readers are created, so that a pattern's initial matches do not count as new files.
    for (const { name, named, own } of wanted) this.#notes.setNodeFiles(name, named, own);
  }

  async #followJournal(): Promise<void> {
    const { node, dataDir, clock, logger } = this.#options;
    const isWanted = [...this.#pipelines.values()].some(({ pipeline }) => wants(pipeline, 'node'));
    if (!isWanted) {
      await this.#journal?.stop();
      this.#journal = undefined;
    } else if (!this.#journal && hasJournal()) {
      const take = (records: readonly LogRecord[]) => this.take('journal', records);
      this.#journal = new JournalReader({ node, cursorFile: join(dataDir, 'journal.cursor'), take, clock, logger });
    }
  }

  /** Call this when a container may have started, or the pod's metadata has changed. */
  async podChanged(uid: string): Promise<void> {
    await this.#started;
    const pod = this.#options.podOf(uid);
    if (!pod) return;
    await this.#findContainers(pod, join(this.#options.logsRoot, `${pod.namespace}_${pod.name}_${uid}`));
    this.#share();
  }

  /** Call this instead of deleting the log directory of a deleted pod. */
  async podRemoved({ namespace, name, uid }: Pick<LoggedPod, 'namespace' | 'name' | 'uid'>): Promise<void> {
    const { logsRoot, podOf } = this.#options;
    await this.#started;
    // Fall back to a pod without labels if this node has no metadata for it.
    const known = [...this.#containers.values()].find((one) => one.pod.uid === uid && !one.isRemoved);
    const pod = known?.pod ?? podOf(uid) ?? { namespace, name, uid, labels: {}, annotations: {}, images: {} };
    const folder = join(logsRoot, `${namespace}_${name}_${uid}`);
    // Pick up containers that started and exited since the last scan.
    await this.#findContainers(pod, folder);
    this.#share();
    const removed = await this.#take(folder, pod);
    if (removed) this.files.addRemoved(removed);
    for (const [key, container] of [...this.#containers]) {
      if (container.pod.uid !== uid || container.isRemoved) continue;
      this.#containers.delete(key);
      if (!removed) continue;
      // Re-key by directory, because a later pod with the same UID is a different pod.
      const moved = join(removed.folder, container.container);
      this.#containers.set(moved, { ...container, folder: moved, isRemoved: true });
      for (const { shipper, containers } of this.#pipelines.values()) {
        if (!containers.delete(key)) continue;
        containers.add(moved);
        shipper?.moved(key, moved);
      }
    }
  }

  /** Returns the deleted pods whose logs are still on this node. */
  async removedPods(): Promise<RemovedPod[]> {
    await this.#started;
    return this.files.removedLogs.map(({ folder, removedAtMs, pod: { namespace, name, uid, labels } }) => {
      const own = [...this.#containers.values()].filter((one) => one.isRemoved && dirname(one.folder) === folder);
      const containers = own.map(({ container }) => container);
      return { id: basename(folder), folder, namespace, name, uid, labels, containers, removedAtMs };
    });
  }

  /**
   * Moves the pod's logs to `.removed/`. Returns undefined if there are none, or if the move fails, in which case the
   * logs are deleted with the pod.
   */
  async #take(folder: string, pod: LoggedPod): Promise<RemovedLog | undefined> {
    const { clock, logger } = this.#options;
    try {
      return await this.#removed.take(folder, pod, clock.nowMs());
    } catch (error) {
      logger.warn({ err: error, folder }, 'cannot keep the logs of a deleted pod');
      return undefined;
    }
  }

  async stop(): Promise<void> {
    await this.#set;
    await this.#found;
    this.#patterns.stop();
    await this.#journal?.stop();
    await Promise.all([...this.#spools.values()].map((spool) => spool.close()));
    await Promise.all([...this.#pipelines.values()].map(({ shipper }) => shipper?.stop()));
    this.#positions.close();
  }

  #start(name: string, pipeline: LogPipeline): void {
    const { createOutput, onState, onDropped, clock, logger } = this.#options;
    this.#notes.begin(pipeline);
    const drops = this.#notes.drops(pipeline);
    if (drops) onDropped?.(pipeline, drops);
    let shipper: Shipper | undefined;
    try {
      const output = createOutput(pipeline);
      shipper = new Shipper({
        pipeline: name,
        output,
        positions: this.#positions,
        // Hide the receiver's replies for a namespace's pipeline. Otherwise its author could use the status to read
        // responses of servers that only nodes can reach.
        hidesReplies: pipeline.metadata.namespace !== logSystemNamespace,
        onOutcome: (problem) => onState(pipeline, problem),
        onRefused: (count, problem) => {
          onState(pipeline, `${count} events were permanently refused: ${problem}`);
          this.#countDrops(pipeline, count, problem);
        },
        clock,
        logger: logger.child({ pipeline: name }),
      });
    } catch (error) {
      onState(pipeline, (error as Error).message);
    }
    this.#pipelines.set(name, { name, pipeline, shipper, containers: new Set() });
  }

  #countDrops(pipeline: LogPipeline, count: number, reason: string): void {
    const total = this.#notes.addDrops(pipeline, count, reason);
    this.#options.onDropped?.(pipeline, total);
  }

  /** Updates each pipeline's shipper with the logs that currently match it. */
  #share(): void {
    for (const { name, pipeline, shipper, containers } of this.#pipelines.values()) {
      for (const key of containers) {
        if (this.#containers.has(key)) continue;
        containers.delete(key);
        void shipper?.remove(key);
      }
      for (const key of this.#changed) {
        const container = this.#containers.get(key);
        if (!container || !containers.has(key)) continue;
        if (this.#takes(pipeline, container)) {
          void shipper?.replace(key, () => this.#logFor(name, pipeline, container));
          continue;
        }
        containers.delete(key);
        void shipper?.remove(key);
      }
      for (const [key, container] of this.#containers) {
        if (containers.has(key) || !this.#takes(pipeline, container)) continue;
        containers.add(key);
        shipper?.add(key, this.#logFor(name, pipeline, container));
      }
    }
    this.#changed.clear();
  }

  #takes(pipeline: LogPipeline, { pod, container, other }: LoggedContainer): boolean {
    if (other) return takesOther(pipeline, other, this.#options.memberLogs ?? []);
    return takesLogsOf(pipeline, pod, container);
  }

  #logFor(name: string, pipeline: LogPipeline, container: LoggedContainer): ContainerLog {
    const { metadata, spec } = pipeline;
    const { pod, folder, isRemoved, other } = container;
    const isSpool = other !== undefined && other.file === undefined;
    const { lines, of } = isSpool
      ? { lines: undefined, of: () => spooledTransform(pipeline) }
      : transformation(spec, namedFormat(pod));
    const log = new ContainerLog({
      pipeline: name,
      folder,
      file: other?.file,
      isNewFile: other?.file !== undefined && this.#notes.isNewFile(name, other.file),
      ...(isSpool && { maxEventBytes: maxSpooledBytes, split: splitRecord }),
      name: `${pod.uid}/${container.container}`,
      lines,
      transformOf: (attempt) => of(sourceOf(this.#options.node, container, attempt, spec.annotations)),
      sinceMs: sinceMsOf({ metadata, spec }),
      positions: this.#positions,
      clock: this.#options.clock,
    });
    if (isRemoved) log.end(folder);
    return log;
  }

  /** Discovers the logs that already exist on disk. */
  async #find(): Promise<void> {
    const { logsRoot, dataDir, podOf, logger } = this.#options;
    const warn = (directory: string, err: unknown) =>
      logger.warn({ directory, err }, "cannot read a deleted pod's logs; their unsent lines are not shipped");
    for (const removed of await this.#removed.list(warn)) {
      this.files.addRemoved(removed);
      for (const container of await foldersIn(removed.folder)) {
        const folder = join(removed.folder, container);
        this.#containers.set(folder, { pod: removed.pod, container, folder, isRemoved: true });
      }
    }
    for (const kind of spooledKinds) {
      const spool = spoolOf(dataDir, kind);
      if (!(await foldersIn(dirname(spool.folder))).includes(kind)) continue;
      this.#containers.set(spool.folder, spool);
      const left = new Spool(spool.folder, this.files);
      this.#spools.set(kind, left);
      await left.tidy();
    }
    for (const entry of await foldersIn(logsRoot)) {
      const [namespace, name, uid] = entry.split('_');
      if (namespace === undefined || name === undefined || uid === undefined) continue;
      const pod = podOf(uid) ?? { namespace, name, uid, labels: {}, annotations: {}, images: {} };
      await this.#findContainers(pod, join(logsRoot, entry));
    }
  }

  async #findContainers(pod: LoggedPod, folder: string): Promise<void> {
    for (const container of await foldersIn(folder)) {
      const key = `${pod.uid}/${container}`;
      const known = this.#containers.get(key);
      if (known && isSamePod(known.pod, pod)) continue;
      if (known) this.#changed.add(key);
      this.#containers.set(key, { pod, container, folder: join(folder, container), isRemoved: false });
    }
  }
}

/** Compares only UID and spec, because the status changes as the pipeline runs. */
function isSame(a: LogPipeline | undefined, b: LogPipeline): boolean {
  return a?.metadata.uid === b.metadata.uid && JSON.stringify(a?.spec) === JSON.stringify(b.spec);
}

function isSamePod(a: LoggedPod, b: LoggedPod): boolean {
  return a === b || JSON.stringify(a) === JSON.stringify(b);
}

async function foldersIn(folder: string): Promise<string[]> {
  const entries = await readdir(folder, { withFileTypes: true }).catch(() => []);
  return entries.filter((entry) => entry.isDirectory()).map(({ name }) => name);
}
