/**
 * Finds the objects whose rules the kernel refuses. A table is one transaction, so one such object would block all
 * others. The search bisects with dry runs, which change nothing. A refusal holds for one version of an object, and is
 * checked again regularly, because its cause may lie elsewhere.
 */
import type { TypedObject } from '../api/types.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import type { Table } from './nftables/index.ts';

const recheckMs = 60_000;
/** The delay after a failed search. The table is still refused then, and nothing else would start another search. */
const retryMs = 5_000;

/** A snapshot of the objects. It must not reflect later changes, or the search would blame the wrong object. */
export interface Trial<T> {
  readonly objects: readonly T[];
  /** Builds the tables with the rules of only these objects. */
  tablesOf(objects: readonly T[]): readonly Table[];
}

export interface RefusalsOptions<T> {
  /** Undefined if the kernel would accept the table, and otherwise the reason. */
  check(table: Table): Promise<string | undefined>;
  trial(): Trial<T>;
  /** Called with the objects that changed from accepted to refused, or back. */
  onChange(objects: readonly T[]): void;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class Refusals<T extends TypedObject> {
  readonly #options: RefusalsOptions<T>;
  #reasons: ReadonlyMap<T, string> = new Map();
  #searching: Promise<void> | undefined;
  #isDue = false;
  #cancelRecheck: (() => void) | undefined;
  #stopped = false;

  constructor(options: RefusalsOptions<T>) {
    this.#options = options;
  }

  /** The running search, if any. */
  get searching(): Promise<void> | undefined {
    return this.#searching;
  }

  reasonOf(object: T): string | undefined {
    return this.#reasons.get(object);
  }

  /** Starts a search, or queues one if a search is running. Call it when the kernel refuses a table. */
  search(): void {
    this.#isDue = true;
    if (this.#searching || this.#stopped) return;
    this.#isDue = false;
    this.#cancelRecheck?.();
    const { clock, logger } = this.#options;
    let hasFailed = false;
    this.#searching = this.#search()
      .catch((error: unknown) => {
        hasFailed = true;
        logger.error({ err: error }, 'cannot find out which object has the rules that nft rejected; will retry');
      })
      .finally(() => {
        this.#searching = undefined;
        if (this.#isDue) this.search();
        else if ((hasFailed || this.#reasons.size > 0) && !this.#stopped)
          this.#cancelRecheck = clock.setTimer(hasFailed ? retryMs : recheckMs, () => this.search());
      });
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelRecheck?.();
  }

  async #search(): Promise<void> {
    const { objects, tablesOf } = this.#options.trial();
    const check = async (some: readonly T[]) => {
      for (const table of this.#stopped ? [] : tablesOf(some)) {
        const reason = await this.#options.check(table);
        if (reason !== undefined) return reason;
      }
      return undefined;
    };
    const requireAccepted = async (some: readonly T[]) => {
      const reason = await check(some);
      if (reason !== undefined) throw new Error(`nft fails even without the suspected objects: ${reason}`);
    };
    await requireAccepted([]);
    const before = this.#reasons;
    const reasons = new Map<T, string>();
    let accepted: readonly T[] = [];
    const add = async (group: readonly T[]): Promise<void> => {
      if (group.length === 0) return;
      const reason = await check([...accepted, ...group]);
      if (reason === undefined) accepted = [...accepted, ...group];
      else if (group.length > 1) {
        await add(group.slice(0, group.length >> 1));
        await add(group.slice(group.length >> 1));
      } else {
        // Blames the object only if the table passes without it and then fails with it again, because nft can also run
        // out of memory or time out.
        await requireAccepted(accepted);
        const repeated = await check([...accepted, ...group]);
        if (repeated === undefined) accepted = [...accepted, ...group];
        else reasons.set(group[0]!, repeated);
      }
    };
    // Of two objects that cannot be loaded together, the one that was already refused stays refused. If neither was,
    // the one that changed last is refused.
    const revisionOf = ({ metadata }: T) => Number(metadata?.resourceVersion ?? 0);
    const sorted = objects.toSorted((a, b) => revisionOf(a) - revisionOf(b));
    await add(sorted.filter((object) => !before.has(object)));
    await add(sorted.filter((object) => before.has(object)));
    if (this.#stopped) return;
    this.#reasons = reasons;
    const changed = [...new Set(reasons.keys()).symmetricDifference(new Set(before.keys()))];
    if (changed.length > 0) this.#options.onChange(changed);
  }
}
