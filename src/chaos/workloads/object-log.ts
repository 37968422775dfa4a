/**
 * Logs every change to objects of the given kinds in one namespace, by watching all masters at once. Only the first
 * report of a change is recorded, so the log continues while a master is down, and has the earliest time at which a
 * client could see the change.
 */
import type { GroupVersionResource, TypedObject } from '../../api/types.ts';
import type { ApiClient } from '../../client/types.ts';
import { sleep } from '../../lib/async/sleep.ts';

export interface Change {
  readonly resource: string;
  readonly revision: number;
  readonly isGone: boolean;
  readonly object: TypedObject;
  /** When the change was received, as a value of `performance.now()`. */
  readonly atMs: number;
}

interface Kind {
  readonly resource: GroupVersionResource;
  readonly present: Map<string, TypedObject>;
  /**
   * The revision of the last recorded change. `teller` is the master that reported that change; other masters may lag.
   */
  revision: number;
  teller: string;
}

const pauseMs = 20;
/**
 * The pause before a watch reconnects. Reconnecting to a dead master more often would take CPU time from the masters
 * that are electing a leader.
 */
const redialMs = 500;
const catchUpMs = 60_000;

export class ObjectLog {
  readonly #namespace: string;
  readonly #masters: ReadonlyMap<string, ApiClient>;
  readonly #kinds = new Map<string, Kind>();
  readonly #ending = new AbortController();
  readonly #running: Promise<void>[] = [];
  readonly #listeners = new Set<(change: Change) => void>();
  #changes: Change[] = [];

  /** `masters` maps the name of each master to a client for it. */
  constructor(masters: ReadonlyMap<string, ApiClient>, namespace: string) {
    this.#namespace = namespace;
    this.#masters = masters;
  }

  /** Starts the watches. The namespace must still be empty. */
  async start(kinds: readonly GroupVersionResource[]): Promise<void> {
    const [first] = this.#masters.values();
    for (const resource of kinds) {
      const { resourceVersion } = await first!.list(resource, { namespace: this.#namespace });
      const kind = { resource, present: new Map(), revision: Number(resourceVersion), teller: '' };
      this.#kinds.set(resource.resource, kind);
      for (const [master, client] of this.#masters) this.#running.push(this.#follow(kind, master, client));
    }
  }

  async stop(): Promise<void> {
    this.#ending.abort();
    await Promise.all(this.#running);
  }

  /** Returns the current objects, according to the events received so far. */
  list<T extends TypedObject>(resource: GroupVersionResource): T[] {
    return [...this.#kinds.get(resource.resource)!.present.values()] as T[];
  }

  /** Calls `onChange` once per change. The returned function unsubscribes. */
  listen(onChange: (change: Change) => void): () => void {
    this.#listeners.add(onChange);
    return () => this.#listeners.delete(onChange);
  }

  /**
   * Returns all changes since the last call, in revision order. It waits until the log has caught up, so there must be
   * no concurrent writes.
   */
  async take(via: ApiClient): Promise<Change[]> {
    const deadlineMs = performance.now() + catchUpMs;
    for (const { resource, present } of this.#kinds.values()) {
      for (;;) {
        const { items } = await via.list(resource, { namespace: this.#namespace });
        if (versionsOf(items) === versionsOf([...present.values()])) break;
        if (performance.now() > deadlineMs)
          throw new Error(`the watches did not deliver all changes of ${resource.resource}`);
        await sleep(pauseMs);
      }
    }
    const changes = this.#changes.sort((a, b) => a.revision - b.revision);
    this.#changes = [];
    return changes;
  }

  /** Watches one master, and resumes from the last revision whenever the connection closes. */
  async #follow(kind: Kind, master: string, client: ApiClient): Promise<void> {
    const { signal } = this.#ending;
    let from = kind.revision;
    while (!signal.aborted) {
      try {
        const options = { namespace: this.#namespace, resourceVersion: String(from), signal };
        for await (const event of client.watch(kind.resource, options)) {
          if (event.type === 'ERROR')
            throw new Error(`${master} cannot resume the watch from revision ${from}: ${event.object.message}`);
          from = Number(event.object.metadata!.resourceVersion);
          if (event.type !== 'BOOKMARK') this.#recordChange(kind, master, from, event.type === 'DELETED', event.object);
        }
      } catch (error) {
        // The usual cause is a master that is down or starting. The others report changes meanwhile, and `take` fails
        // if the log does not catch up.
        if (signal.aborted) return;
        if (!(error instanceof Error)) throw error;
      }
      await sleep(redialMs);
    }
  }

  #recordChange(kind: Kind, teller: string, revision: number, isGone: boolean, object: TypedObject): void {
    // Skips changes that are already recorded. Changes of one transaction share a revision, so the latest revision is
    // accepted again, but only from the master that first reported it.
    if (revision < kind.revision || (revision === kind.revision && teller !== kind.teller)) return;
    Object.assign(kind, { revision, teller });
    const name = object.metadata!.name!;
    if (isGone) kind.present.delete(name);
    else kind.present.set(name, object);
    const change = { resource: kind.resource.resource, revision, isGone, object, atMs: performance.now() };
    this.#changes.push(change);
    for (const tell of this.#listeners) tell(change);
  }
}

function versionsOf(objects: readonly TypedObject[]): string {
  return objects
    .map(({ metadata }) => `${metadata!.name} ${metadata!.resourceVersion}`)
    .sort()
    .join();
}
