/**
 * Sends the logs of this node's containers where LogPipelines say. It knows every container's folder, gives each pipeline a shipper with the logs that it
 * takes, and tells the rotation of logs what may go (`kept-files.ts`).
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
  /** Folders of pods, `NAMESPACE_NAME_UID`. */
  readonly logsRoot: string;
  /** The agent's own. */
  readonly dataDir: string;
  /** What all files together may take that would be gone if they had been sent, and those of pods that are gone. */
  readonly maxKeptBytes: number;
  /** How long logs of pods that are gone stay at least. */
  readonly removedPodLogMs: number;
  /** Files in which Trimast's own members on this machine write. */
  readonly memberLogs?: readonly string[];
  /** Undefined: the node does not know it any more. */
  podOf(uid: string): LoggedPod | undefined;
  /** @throws Error that says what is wrong with the settings */
  createOutput(pipeline: LogPipeline): LogOutput;
  /** Each time that a pipeline's state changes. Undefined: it delivers. */
  onState(pipeline: LogPipeline, problem: string | undefined): void;
  /** When the total has grown, and when a pipeline starts that has one. */
  onDropped?(pipeline: LogPipeline, total: DropTotal): void;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface RemovedPod extends Pick<LoggedPod, 'namespace' | 'name' | 'uid' | 'labels'> {
  /** On this node. */
  readonly id: string;
  /** With a folder for each container. */
  readonly folder: string;
  readonly containers: readonly string[];
  readonly removedAtMs: number;
}

const missingReason = 'the node deleted log files before they were sent: see unsentLogMaxBytes';

export class LogAgent {
  readonly #options: LogAgentOptions;
  readonly #positions: Positions;
  readonly #notes: PipelineNotes;
  readonly #patterns: PatternWatcher;
  readonly #removed: RemovedLogs;
  /** By `UID/CONTAINER`, and for those of pods that are gone by their folder. */
  readonly #containers = new Map<string, LoggedContainer>();
  readonly #pipelines = new Map<string, RunningPipeline>();
  /** Those that have to be read as of another pod than before. */
  readonly #changed = new Set<string>();
  readonly #spools = new Map<SpooledKind, Spool>();
  #journal: JournalReader | undefined;
  #found: Promise<void> | undefined;
  readonly files: KeptFiles;
  #isKnown = false;
  readonly #firstSet = Promise.withResolvers<void>();
  #set: Promise<void> = Promise.resolve();

  /** @throws Error when what is on disk cannot be read */
  constructor(options: LogAgentOptions) {
    this.#options = options;
    const { dataDir, logsRoot } = options;
    mkdirSync(dataDir, { recursive: true, mode: 0o700 });
    this.#positions = new Positions(join(dataDir, 'positions.jsonl'), (error) =>
      options.logger.warn({ err: error }, 'log positions not saved: a restart would send lines again'),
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

  /** Resolves once what is there already is known. Not before somebody asks: until then nobody can say whose it is. */
  get #started(): Promise<void> {
    const { logger } = this.#options;
    this.#found ??= this.#find().catch((error) => logger.error({ err: error }, 'logs of pods not found'));
    return this.#found;
  }

  /** `isWhole`: a master has said that there are no others. Until then nothing is taken to be sent that anybody might still need. */
  setPipelines(pipelines: readonly LogPipeline[], isWhole = true): Promise<void> {
    // One after the other: the last word counts.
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
   * Events that are no container's, for the pipelines that want them. Resolves when they are safe.
   * @throws Error when no pipeline wants them, or of the disk: whoever has them keeps them, and comes again
   */
  async take(kind: SpooledKind, records: readonly LogRecord[]): Promise<void> {
    await this.#firstSet.promise;
    const isWanted = [...this.#pipelines.values()].some(({ pipeline }) => takesOther(pipeline, { kind }, []));
    if (!isWanted) throw new Error(`no LogPipeline has the source "${sourceOfKind[kind]}"`);
    const container = spoolOf(this.#options.dataDir, kind);
    const spool = this.#spools.get(kind) ?? new Spool(container.folder, this.files);
    this.#spools.set(kind, spool);
    await spool.add(records);
    if (this.#containers.has(container.folder)) return;
    this.#containers.set(container.folder, container);
    this.#share();
  }

  /** Records where new pipelines begin in their node files. A shipper may get to a file only after an outage. */
  async #markStarts(pipelines: readonly LogPipeline[]): Promise<void> {
    const { memberLogs = [], logger } = this.#options;
    this.#patterns.set(pipelines.flatMap((pipeline) => nodeFilesOf(pipeline, memberLogs)).filter(isPattern));
    for (const pipeline of pipelines) {
      const { name, own } = this.#nodeFilesOf(pipeline);
      for (const file of own) {
        if (this.#pipelines.get(name)?.containers.has(file) || this.#notes.isNewFile(name, file)) continue;
        await new NodeFile({ file, pipeline: name, positions: this.#positions })
          .markStart()
          .catch((error) => logger.warn({ err: error, file }, 'node file not read, will be tried again'));
      }
    }
  }

  /** `named`: as the pipeline has them. `own`: with the patterns expanded. */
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
    // After the logs are made: the files that a pattern matches at first are not new.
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

  /** A container may have started, or the pod has other labels. */
  async podChanged(uid: string): Promise<void> {
    await this.#started;
    const pod = this.#options.podOf(uid);
    if (!pod) return;
    await this.#findContainers(pod, join(this.#options.logsRoot, `${pod.namespace}_${pod.name}_${uid}`));
    this.#share();
  }

  /** In place of deleting the folder of a pod that is gone. */
  async podRemoved({ namespace, name, uid }: Pick<LoggedPod, 'namespace' | 'name' | 'uid'>): Promise<void> {
    const { logsRoot, podOf } = this.#options;
    await this.#started;
    // Of one that no master knows any more, the agent does not know the labels either.
    const known = [...this.#containers.values()].find((one) => one.pod.uid === uid && !one.isRemoved);
    const pod = known?.pod ?? podOf(uid) ?? { namespace, name, uid, labels: {}, annotations: {}, images: {} };
    const folder = join(logsRoot, `${namespace}_${name}_${uid}`);
    // What has started and ended since the last look.
    await this.#findContainers(pod, folder);
    this.#share();
    const removed = await this.#take(folder, pod);
    if (removed) this.files.addRemoved(removed);
    for (const [key, container] of [...this.#containers]) {
      if (container.pod.uid !== uid || container.isRemoved) continue;
      this.#containers.delete(key);
      if (!removed) continue;
      // The next pod of this uid is another one.
      const moved = join(removed.folder, container.container);
      this.#containers.set(moved, { ...container, folder: moved, isRemoved: true });
      for (const { shipper, containers } of this.#pipelines.values()) {
        if (!containers.delete(key)) continue;
        containers.add(moved);
        shipper?.moved(key, moved);
      }
    }
  }

  /** Pods that are gone, whose logs are still here. */
  async removedPods(): Promise<RemovedPod[]> {
    await this.#started;
    return this.files.removedLogs.map(({ folder, removedAtMs, pod: { namespace, name, uid, labels } }) => {
      const own = [...this.#containers.values()].filter((one) => one.isRemoved && dirname(one.folder) === folder);
      const containers = own.map(({ container }) => container);
      return { id: basename(folder), folder, namespace, name, uid, labels, containers, removedAtMs };
    });
  }

  /** Undefined when there is nothing to keep, or no way to: then the logs go with their pod. */
  async #take(folder: string, pod: LoggedPod): Promise<RemovedLog | undefined> {
    const { clock, logger } = this.#options;
    try {
      return await this.#removed.take(folder, pod, clock.nowMs());
    } catch (error) {
      logger.warn({ err: error, folder }, 'logs of a pod that is gone not kept');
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
        // The author of a namespace's pipeline must not read, through its status, what only nodes can reach.
        hidesReplies: pipeline.metadata.namespace !== logSystemNamespace,
        onOutcome: (problem) => onState(pipeline, problem),
        onRefused: (count, problem) => {
          onState(pipeline, `${count} events were refused for good: ${problem}`);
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

  /** Gives every pipeline the logs that it takes by now. */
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

  /** What is there already. */
  async #find(): Promise<void> {
    const { logsRoot, dataDir, podOf } = this.#options;
    for (const removed of await this.#removed.list()) {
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

/** Its status changes with what it does. */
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
