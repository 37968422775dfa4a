/**
 * A live list. It loads the server's table page by page, and starts a watch after the first page. If the connection
 * breaks, as when a master is killed, the rows stay on screen and the watch resumes from its last revision. If that
 * revision has been compacted, the list is read again and replaces the old one once it is complete.
 */
import { signal } from '@preact/signals';
import { Failure, getJson } from './call.ts';
import { pause, persist } from './persist.ts';
import { RowSet } from './row-set.ts';
import { seeSentAlong } from './sent-along.ts';
import { type Column, keyOf, type Metadata, type Row, readRow, type Table, tableAccept } from './table.ts';
import { openWatch } from './watch-events.ts';

/** The first page is small so that it appears at once. Later pages are large so that there are few of them. */
const firstPageRows = 250;
const pageRows = 2_000;
/** The delay before reopening a closed watch. */
const pauseMs = 100;
/** Changes within this interval are rendered together. */
const showAfterMs = 60;
const expired = 410;

export interface Source {
  /** The API path of the collection. */
  readonly path: string;
  readonly labelSelector?: string;
  readonly fieldSelector?: string;
  /** An additional client-side filter, applied after the selectors. */
  readonly accepts?: (metadata: Metadata) => boolean;
}

export type LiveState = 'loading' | 'live' | 'reconnecting' | { readonly failure: string };

export class LiveTable {
  readonly columns = signal<readonly Column[]>([]);
  readonly state = signal<LiveState>('loading');
  /** The number of rows that have not been loaded yet. */
  readonly missing = signal(0);
  /** Incremented after {@link rows} changes. Changes in quick succession share one increment. */
  readonly changes = signal(0);
  readonly #source: Source;
  #shown = new RowSet();
  #timer: ReturnType<typeof setTimeout> | undefined;
  /** The first list is shown while it loads. A later list replaces it only once it is complete. */
  #isFirst = true;

  constructor(source: Source) {
    this.#source = source;
    const first = seeSentAlong<Table>(this.firstPage);
    if (first) this.#begin(first);
  }

  /** The request path of the first page. */
  get firstPage(): string {
    return this.#pathWith({ limit: String(firstPageRows) });
  }

  get rows(): readonly Row[] {
    return this.#shown.rows;
  }

  /** Starts loading and watching. Returns a function that stops both. */
  start(): () => void {
    const ending = new AbortController();
    void this.#run(ending.signal);
    return () => {
      ending.abort();
      clearTimeout(this.#timer);
    };
  }

  async #run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const round = new AbortController();
      try {
        await this.#follow(AbortSignal.any([signal, round.signal]));
      } catch (error) {
        if (signal.aborted || (error instanceof Failure && error.status === expired)) continue;
        this.state.value = { failure: (error as Error).message };
        return;
      } finally {
        round.abort();
      }
    }
  }

  /** Lists and watches until an error or an abort. The promise never resolves. */
  async #follow(signal: AbortSignal): Promise<void> {
    /** The keys of the objects that watch events have changed. Their rows in the remaining pages are outdated. */
    const changed = new Set<string>();
    const first = await this.#page(signal, firstPageRows);
    const rows = this.#begin(first);
    const isFirst = this.#isFirst;
    this.#isFirst = false;
    const loading = this.#loadRest(rows, first, changed, signal).then(() => {
      if (!isFirst) this.#show(rows);
      changed.clear();
    });
    await Promise.all([loading, this.#watch(rows, first.metadata?.resourceVersion ?? '', changed, signal)]);
  }

  #begin(first: Table): RowSet {
    const rows = new RowSet();
    this.columns.value = first.columnDefinitions ?? [];
    this.#add(rows, first, new Set());
    if (this.#isFirst) this.#show(rows);
    this.state.value = 'live';
    return rows;
  }

  async #loadRest(rows: RowSet, first: Table, changed: ReadonlySet<string>, signal: AbortSignal): Promise<void> {
    for (let page = first; page.metadata?.continue; ) {
      this.missing.value = page.metadata.remainingItemCount ?? 0;
      page = await this.#page(signal, pageRows, page.metadata.continue);
      this.#add(rows, page, changed);
      this.#changed();
    }
    this.missing.value = 0;
  }

  #page(signal: AbortSignal, limit: number, continuation = ''): Promise<Table> {
    const path = this.#pathWith({ limit: String(limit), continue: continuation });
    return this.#persist(signal, () => getJson<Table>(path, { accept: tableAccept, signal }));
  }

  #add(rows: RowSet, { rows: added = [] }: Table, changed: ReadonlySet<string>): void {
    const nowMs = Date.now();
    for (const { cells, object } of added) {
      const { metadata } = object;
      if (changed.has(keyOf(metadata)) || this.#source.accepts?.(metadata) === false) continue;
      rows.put(readRow(this.columns.value, cells, metadata, nowMs));
    }
  }

  async #watch(rows: RowSet, revision: string, changed: Set<string>, signal: AbortSignal): Promise<void> {
    for (let from = revision; ; ) {
      const path = this.#pathWith({ watch: 'true', allowWatchBookmarks: 'true', resourceVersion: from });
      const events = await this.#persist(signal, () => openWatch<Table>(path, tableAccept, signal));
      try {
        for await (const { type, object } of events) {
          for (const row of object.rows ?? []) {
            const { metadata } = row.object;
            const key = keyOf(metadata);
            changed.add(key);
            if (type === 'DELETED' || this.#source.accepts?.(metadata) === false) rows.delete(key);
            else rows.put(readRow(this.columns.value, row.cells, metadata, Date.now()));
            this.#changed();
          }
          from = object.metadata?.resourceVersion ?? from;
        }
      } catch (error) {
        if (signal.aborted || error instanceof Failure) throw error;
        this.state.value = 'reconnecting';
      }
      await pause(pauseMs);
    }
  }

  async #persist<T>(signal: AbortSignal, ask: () => Promise<T>): Promise<T> {
    const onRetry = () => {
      if (this.state.value !== 'loading') this.state.value = 'reconnecting';
    };
    const answer = await persist(ask, onRetry, signal);
    if (this.state.value === 'reconnecting') this.state.value = 'live';
    return answer;
  }

  #pathWith(query: Readonly<Record<string, string>>): string {
    const { path, labelSelector = '', fieldSelector = '' } = this.#source;
    const all = Object.entries({ ...query, labelSelector, fieldSelector }).filter(([, value]) => value !== '');
    return `${path}?${new URLSearchParams(all)}`;
  }

  #show(rows: RowSet): void {
    this.#shown = rows;
    // Use `peek`: a component that creates a table while it renders would otherwise subscribe and render again.
    this.changes.value = this.changes.peek() + 1;
  }

  #changed(): void {
    this.#timer ??= setTimeout(() => {
      this.#timer = undefined;
      this.changes.value++;
    }, showAfterMs);
  }
}
