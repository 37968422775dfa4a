/**
 * Sends a node's assignments over one session. Pending changes are kept by name, not by content: an item that changes
 * ten times while the stream is busy is sent once, in its latest state, and memory stays bounded however slow the agent
 * is.
 */
import { status } from '@grpc/grpc-js';
import { Assignment_Action as Action, type Assignment } from '../gen/trimast/dispatcher/v1/dispatcher_pb.ts';
import { backlogsDone } from '../lib/async/time-slices.ts';
import type { AssignmentSource } from './assignment-source.ts';
import { DispatchError } from './dispatch-error.ts';
import { type Item, parseItem } from './items.ts';
import { gatherMs, maxChunkBytes, maxChunkChanges, maxPendingItems } from './limits.ts';

type Change = Pick<Assignment, 'action' | 'resource' | 'namespace' | 'name'> & { object?: Uint8Array };

export interface AssignmentSenderOptions {
  readonly nodeName: string;
  readonly source: Pick<AssignmentSource, 'revision' | 'resolve' | 'ready'>;
  readonly signal: AbortSignal;
  /** Resolves when the stream can accept more. Rejects if it stays blocked for too long. */
  send(changes: Change[], revision: number): Promise<void>;
  /** Terminates the session with an error. */
  fail(error: unknown): void;
}

export class AssignmentSender {
  readonly #options: AssignmentSenderOptions;
  #pending = new Set<Item>();
  #sending = true;
  #sentRevision = 0;

  constructor(options: AssignmentSenderOptions) {
    this.#options = options;
  }

  /**
   * Marks the item to be sent, or fails the session if more than `maxPendingItems` are pending. Nothing is sent before
   * {@link begin}.
   */
  touch(item: Item): void {
    this.#pending.add(item);
    if (this.#pending.size > maxPendingItems)
      this.#options.fail(
        new DispatchError(
          status.RESOURCE_EXHAUSTED,
          `the agent is reading its assignments too slowly: ${this.#pending.size} changes are pending`,
        ),
      );
    else this.#wake();
  }

  /** Sends `items`, then the items touched meanwhile, and from then on every touched item. */
  begin(items: readonly Item[]): void {
    void this.#run(items);
  }

  /** Sends the current revision, if it has advanced and nothing else is being sent. */
  progress(): void {
    if (!this.#sending && this.#options.source.revision > this.#sentRevision) void this.#run([]);
  }

  #wake(): void {
    if (this.#sending) return;
    this.#sending = true;
    void backlogsDone(gatherMs).then(() => this.#run());
  }

  /** Sends `items`, even if there are none, and then what is pending. Never rejects. */
  async #run(items?: readonly Item[]): Promise<void> {
    this.#sending = true;
    const { signal, fail } = this.#options;
    try {
      if (items) await this.#sendAll(items);
      while (this.#pending.size > 0 && !signal.aborted) {
        const pending = this.#pending;
        this.#pending = new Set();
        await this.#sendAll([...pending]);
      }
    } catch (error) {
      fail(error);
    }
    this.#sending = false;
  }

  async #sendAll(items: readonly Item[]): Promise<void> {
    const { source, nodeName, signal, send } = this.#options;
    await source.ready(signal);
    let changes: Change[] = [];
    let bytes = 0;
    for (const item of items) {
      if (signal.aborted) return;
      const object = source.resolve(nodeName, item);
      const size = object?.length ?? 0;
      if (changes.length === maxChunkChanges || (changes.length > 0 && bytes + size > maxChunkBytes)) {
        await send(changes, 0);
        changes = [];
        bytes = 0;
      }
      changes.push({ ...parseItem(item), ...(object ? { action: Action.SET, object } : { action: Action.REMOVE }) });
      bytes += size;
    }
    if (signal.aborted) return;
    // Sends revision 0, which means none, while changes are pending. They may be older than the current revision, and
    // an agent that resumed from it would miss them.
    const revision = this.#pending.size === 0 ? source.revision : 0;
    if (revision > 0) this.#sentRevision = revision;
    await send(changes, revision);
  }
}
