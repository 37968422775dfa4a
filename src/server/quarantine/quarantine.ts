/**
 * Tracks the objects that loops must skip. Every master watches the records, so a new leader knows them before its
 * guarded loops start. Every master also reviews them, and preconditions ensure that only one applies each change.
 */
import { randomUUID } from 'node:crypto';
import type { ConfigMap } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { type KubernetesObject, resources } from '../../api/types.ts';
import { EventRecorder } from '../../client/events.ts';
import { Informer } from '../../client/informer.ts';
import type { ApiClient } from '../../client/types.ts';
import { gone } from '../../controllers/runtime/gone.ts';
import { runPeriodically } from '../../lib/async/run-periodically.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { readNotes, removeNote } from './notes.ts';
import {
  fromConfigMap,
  type QuarantineRecord,
  recordLabel,
  recordName,
  recordNamespace,
  type Subject,
  subjectKey,
  toConfigMap,
} from './record.ts';
import { failingMs, review } from './review.ts';

const reviewMs = 1_000;
/** The delay before a failed review of a record is retried. */
const retryMs = 5_000;
/** The interval at which the warning Event is repeated, because Events expire after an hour. */
const remindMs = 30 * 60_000;
/**
 * Once there are this many records, no `failing` record is added, so such objects are only retried with backoff.
 * Records in other states are not limited.
 */
const maxRecords = 200;

export interface QuarantineOptions {
  readonly client: ApiClient;
  readonly notesDir: string;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Entry {
  record: QuarantineRecord;
  /** Undefined while the record is known only to this master. */
  stored: ConfigMap | undefined;
  readonly sinceMs: number;
  objectSeenMs: number;
  announcedMs: number;
  retryAtMs: number;
}

export class Quarantine {
  readonly reporter: string = randomUUID();
  readonly #options: QuarantineOptions;
  readonly #informer: Informer<ConfigMap>;
  readonly #recorder: EventRecorder;
  /** Keyed by record name. */
  readonly #entries = new Map<string, Entry>();
  readonly #listeners = new Set<() => void>();
  #held = new Set<string>();

  constructor(options: QuarantineOptions) {
    const { client, clock, logger, notesDir } = options;
    this.#options = options;
    this.#recorder = new EventRecorder({ client, clock, logger, component: 'trimast-master' });
    const selection = { resource: resources.configMaps, namespace: recordNamespace, labelSelector: recordLabel };
    this.#informer = new Informer<ConfigMap>({ client, clock, logger, ...selection });
    const changed = (map: ConfigMap) => {
      const record = fromConfigMap(map);
      if (record) this.#set(record, map);
      else this.#forget(map.metadata!.name!);
    };
    this.#informer.addHandler({ add: changed, update: changed, delete: (map) => this.#forget(map.metadata!.name!) });
    for (const record of readNotes(notesDir)) this.#set(record, undefined);
  }

  /**
   * Resolves to true when the records are loaded, or to false if the signal aborts first. Guarded loops must not start
   * earlier.
   */
  get synced(): Promise<boolean> {
    return this.#informer.synced;
  }

  get isEmpty(): boolean {
    return this.#held.size === 0;
  }

  holds(subject: Subject): boolean {
    return this.#held.has(subjectKey(subject));
  }

  onRelease(listener: () => void, signal: AbortSignal): void {
    if (signal.aborted) return;
    this.#listeners.add(listener);
    signal.addEventListener('abort', () => this.#listeners.delete(listener), { once: true });
  }

  /**
   * Quarantines an object. The record takes effect on this master at once, and on the other masters once it is stored.
   */
  add(finding: Omit<QuarantineRecord, 'reporter'>, err?: unknown): void {
    const record = { ...finding, reporter: this.reporter };
    if (this.#entries.has(recordName(record))) return;
    if (record.state === 'failing' && this.#entries.size >= maxRecords) return;
    this.#options.logger.error({ ...finding, err }, 'quarantining an object');
    this.#set(record, undefined);
  }

  /** Reviews the records until the signal aborts. Never rejects. */
  async run(signal: AbortSignal): Promise<void> {
    const { clock, logger } = this.#options;
    void this.#informer.run(signal);
    await this.synced;
    await runPeriodically({ intervalMs: reviewMs, clock, signal }, async () => {
      const due = [...this.#entries].filter(([, { retryAtMs }]) => retryAtMs <= clock.monotonicMs());
      await Promise.all(
        due.map(([name, entry]) =>
          this.#review(name, entry).catch((error: unknown) => {
            // Another master made the change first.
            if (isReason(error, 'Conflict') || isReason(error, 'NotFound') || isReason(error, 'AlreadyExists')) return;
            entry.retryAtMs = clock.monotonicMs() + retryMs;
            logger.warn({ record: name, error: String(error) }, 'could not update a quarantine record; retrying');
          }),
        ),
      );
    });
  }

  async #review(name: string, entry: Entry): Promise<void> {
    const { client, clock } = this.#options;
    const object = await this.#find(entry.record.subject);
    if (this.#entries.get(name) !== entry) return;
    const { record, stored } = entry;
    const nowMs = clock.monotonicMs();
    if (object) entry.objectSeenMs = nowMs;
    const next = review({
      record,
      object,
      ageMs: nowMs - entry.sinceMs,
      goneForMs: nowMs - entry.objectSeenMs,
      isOwn: record.reporter === this.reporter,
      has: (state) => this.#entries.has(recordName({ ...record, state })),
    });
    if (next?.state !== record.state) {
      // The record is deleted first, which only one master can do. Otherwise one suspicion could be counted twice.
      const preconditions = { uid: stored?.metadata?.uid };
      if (stored) await client.delete(resources.configMaps, { namespace: recordNamespace, name }, { preconditions });
      if (next) this.#set(next, undefined);
      this.#forget(name);
      if (object && record.fingerprint)
        this.#recorder.record(
          object,
          'Normal',
          'QuarantineLifted',
          `The ${record.subject.loop} loop no longer skips this object`,
        );
      return;
    }
    if (!stored) entry.record = next;
    else if (next !== record) await client.update(resources.configMaps, { ...stored, data: toConfigMap(next).data });
    if (object && next.fingerprint && (next !== record || nowMs - entry.announcedMs >= remindMs)) {
      entry.announcedMs = nowMs;
      this.#recorder.record(object, 'Warning', 'Quarantined', explain(next));
    }
    if (!stored) await client.create(resources.configMaps, toConfigMap(next));
  }

  async #find({ group, version, resource, namespace, name, uid }: Subject): Promise<KubernetesObject | undefined> {
    const key = { namespace: namespace || undefined, name };
    const object = await gone(this.#options.client.get<KubernetesObject>({ group, version, resource }, key));
    return object?.metadata?.uid === uid ? object : undefined;
  }

  #set(record: QuarantineRecord, stored: ConfigMap | undefined): void {
    const name = recordName(record);
    const nowMs = this.#options.clock.monotonicMs();
    const known = this.#entries.get(name);
    const times = { sinceMs: nowMs, objectSeenMs: nowMs, announcedMs: nowMs, retryAtMs: nowMs };
    const isRenewed = record.state === 'suspected' && record.reason !== known?.record.reason;
    if (!known || isRenewed) this.#entries.set(name, { record, stored, ...times });
    else if (stored) Object.assign(known, { record, stored });
    this.#changed();
    if (stored) removeNote(this.#options.notesDir, record);
  }

  #forget(name: string): void {
    const entry = this.#entries.get(name);
    if (!entry) return;
    this.#entries.delete(name);
    this.#changed();
    removeNote(this.#options.notesDir, entry.record);
  }

  #changed(): void {
    const before = this.#held;
    this.#held = new Set();
    for (const { record } of this.#entries.values()) {
      const isVoid = record.state === 'lapsed' || (record.state === 'suspected' && record.reporter === this.reporter);
      if (!isVoid) this.#held.add(subjectKey(record.subject));
    }
    if (!before.isSubsetOf(this.#held)) for (const listener of this.#listeners) listener();
  }
}

function explain(record: QuarantineRecord): string {
  const { subject, state, reason } = record;
  const period = state === 'failing' ? `for ${failingMs / 60_000} minutes or ` : '';
  return (
    `The ${subject.loop} loop ${reason}. It skips this object ${period}until its spec changes. ` +
    `To retry now: kubectl delete configmap -n ${recordNamespace} ${recordName(record)}`
  );
}
