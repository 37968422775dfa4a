/**
 * The history that the invariants check: every committed write, once and in order, taken from the first replica that
 * applies it.
 */
import { createHash } from 'node:crypto';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import type { GroupVersionResource, TypedObject } from '../../src/api/types.ts';
import { assert } from '../../src/lib/assert.ts';
import type { Store, WatchEvent } from '../../src/store/types.ts';

export interface Change<T = TypedObject> {
  readonly key: string;
  /** The plural name, such as `pods`. */
  readonly resource: string;
  readonly revision: number;
  /** Undefined when the object is created. */
  readonly before: T | undefined;
  /** Undefined when the object is removed. */
  readonly after: T | undefined;
}

export class History {
  revision = 1;
  readonly #digest = createHash('sha256');
  readonly #byResource = new Map<string, Map<string, TypedObject>>();
  readonly #byUid = new Map<string, TypedObject>();
  readonly #listeners: ((change: Change) => void)[] = [];
  readonly #fail: (error: unknown) => void;

  constructor(fail: (error: unknown) => void) {
    this.#fail = fail;
  }

  /** A hash of all writes so far. */
  get digest(): string {
    return this.#digest.copy().digest('hex').slice(0, 16);
  }

  get pods(): Pod[] {
    return this.list<Pod>({ resource: 'pods' });
  }

  get nodes(): Node[] {
    return this.list<Node>({ resource: 'nodes' });
  }

  all(): TypedObject[] {
    return [...this.#byUid.values()];
  }

  list<T extends TypedObject>({ resource }: Pick<GroupVersionResource, 'resource'>): T[] {
    return [...(this.#byResource.get(resource)?.values() ?? [])] as T[];
  }

  /** `path` is `namespace/name`, or `name`. */
  get<T extends TypedObject>({ resource }: Pick<GroupVersionResource, 'resource'>, path: string): T | undefined {
    return this.#byResource.get(resource)?.get(path) as T | undefined;
  }

  withUid<T extends TypedObject>(uid: string): T | undefined {
    return this.#byUid.get(uid) as T | undefined;
  }

  /** Calls `listener` for every change, after the history has been updated with that change. */
  onChange(listener: (change: Change) => void): void {
    this.#listeners.push(listener);
  }

  on<T extends TypedObject>({ resource }: GroupVersionResource, listener: (change: Change<T>) => void): void {
    this.onChange((change) => change.resource === resource && listener(change as Change<T>));
  }

  follow(store: Store): void {
    const onEvents = (events: readonly WatchEvent[]) => {
      const known = this.revision;
      try {
        for (const event of events) if (event.current.modRevision > known) this.#record(event);
      } catch (error) {
        this.#fail(error);
      }
    };
    store.watch({ key: '\0', end: '' }, { onEvents, onClose: () => queueMicrotask(() => this.follow(store)) });
  }

  #record({ type, current: { key, value, modRevision: revision } }: WatchEvent): void {
    assert(revision <= this.revision + 1, `the history lacks revision ${this.revision + 1}`);
    this.revision = revision;
    this.#digest.update(key).update(value);
    const [, root, , resource = '', ...rest] = key.split('/');
    if (root !== 'registry') return;
    const objects = this.#byResource.get(resource) ?? new Map<string, TypedObject>();
    this.#byResource.set(resource, objects);
    const path = rest.join('/');
    const before = objects.get(path);
    const after = type === 'put' ? (JSON.parse(Buffer.from(value).toString()) as TypedObject) : undefined;
    if (before) this.#byUid.delete(before.metadata!.uid!);
    if (after) {
      objects.set(path, after);
      this.#byUid.set(after.metadata!.uid!, after);
    } else objects.delete(path);
    for (const listener of this.#listeners) listener({ key, resource, revision, before, after });
  }
}
