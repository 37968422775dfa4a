/**
 * Tracks which node has which image blob, and the transfers in progress. It is kept in memory only, because nodes
 * report their blobs again to every master.
 *
 * A node that is receiving a blob is immediately a source, because it forwards data as it arrives. A receiver is
 * directed to the node with the fewest transfers of this blob, and among those the fewest transfers overall. Concurrent
 * receivers therefore form a chain and finish soon after the first.
 */
import type { Clock } from '../../lib/clock.ts';

/** The maximum number of blobs that one node may report, enough for several hundred images. */
export const maxBlobsPerNode = 20_000;
/** A transfer that started this long ago is assumed to have finished or failed. */
const transferLifeMs = 30 * 60_000;
/**
 * The load penalty for each transfer of the same blob. A node sends a second copy only when all other sources already
 * send one, so uploads spread evenly and the first node with the blob is not a bottleneck.
 */
const againCost = 1_000_000;

interface Transfer {
  readonly blob: Blob;
  readonly receiver: string;
  readonly from: string;
  readonly beganMs: number;
}

interface Blob {
  readonly digest: string;
  readonly holders: Set<string>;
  /** The transfers of this blob in progress, by receiving node. */
  readonly transfers: Map<string, Transfer>;
}

/** Receives the reports of one heartbeat stream. */
export interface ContentReporter {
  /**
   * Applies a report of added and removed blobs. It is ignored unless this stream sent the node's latest `first`
   * report. Digests are 32 bytes, as `latin1` strings.
   *
   * @throws RangeError if the node then has more than {@link maxBlobsPerNode} blobs
   */
  take(report: {
    readonly first: boolean;
    readonly added: readonly string[];
    readonly removed: readonly string[];
  }): void;
  /** Forgets the node's blobs, unless a newer stream has replaced this one. Called when the stream closes. */
  end(): void;
}

export class ContentIndex {
  readonly #clock: Clock;
  readonly #blobs = new Map<string, Blob>();
  readonly #byNode = new Map<string, Set<Blob>>();
  readonly #reporters = new Map<string, ContentReporter>();
  /** Transfers indexed by the sending node and by the receiving node. */
  readonly #serving = new Map<string, Set<Transfer>>();
  readonly #receiving = new Map<string, Set<Transfer>>();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Returns a reporter for one stream of a node. Its first report replaces those of older streams. */
  reporter(node: string): ContentReporter {
    const reporter: ContentReporter = {
      take: ({ first, added, removed }) => {
        if (first) {
          this.#forget(node);
          this.#reporters.set(node, reporter);
        }
        if (this.#reporters.get(node) === reporter) this.#change(node, added, removed);
      },
      end: () => {
        if (this.#reporters.get(node) !== reporter) return;
        this.#reporters.delete(node);
        this.#forget(node);
      },
    };
    return reporter;
  }

  /** Nodes that have the whole blob. */
  holders(digest: string): string[] {
    return [...(this.#blobs.get(digest)?.holders ?? [])];
  }

  /**
   * Chooses a source node for `receiver` and records the transfer, or returns undefined if there is none. Nodes in
   * `failed` are skipped. `mayServe` says whether a node is available.
   */
  find(
    digest: string,
    receiver: string,
    failed: ReadonlySet<string>,
    mayServe: (node: string) => boolean,
  ): string | undefined {
    const blob = this.#blobs.get(digest);
    if (!blob) return undefined;
    this.#endTransfer(blob.transfers.get(receiver));
    const copies = new Map<string, number>();
    for (const { from } of blob.transfers.values()) copies.set(from, (copies.get(from) ?? 0) + 1);
    let best: string | undefined;
    let bestLoad = Number.POSITIVE_INFINITY;
    for (const node of candidates(blob)) {
      const load = this.#load(node) + (copies.get(node) ?? 0) * againCost;
      if (load >= bestLoad || node === receiver || failed.has(node) || !mayServe(node)) continue;
      if (!blob.holders.has(node) && !this.#isFed(blob, node, receiver)) continue;
      best = node;
      bestLoad = load;
      // No node can have a lower load, and nodes with the complete blob are listed first.
      if (load === 0) break;
    }
    if (best !== undefined) {
      const transfer = { blob, receiver, from: best, beganMs: this.#clock.monotonicMs() };
      blob.transfers.set(receiver, transfer);
      addTo(this.#serving, best, transfer);
      addTo(this.#receiving, receiver, transfer);
    }
    return best;
  }

  #change(node: string, added: readonly string[], removed: readonly string[]): void {
    const own = this.#byNode.get(node) ?? new Set<Blob>();
    this.#byNode.set(node, own);
    for (const digest of removed) {
      const blob = this.#blobs.get(digest);
      if (!blob) continue;
      own.delete(blob);
      blob.holders.delete(node);
      this.#dropEmpty(blob);
    }
    for (const digest of added) {
      let blob = this.#blobs.get(digest);
      if (!blob) {
        blob = { digest, holders: new Set(), transfers: new Map() };
        this.#blobs.set(digest, blob);
      }
      own.add(blob);
      blob.holders.add(node);
      this.#endTransfer(blob.transfers.get(node));
    }
    if (own.size > maxBlobsPerNode) {
      this.#forget(node);
      throw new RangeError(`node "${node}" reported more than ${maxBlobsPerNode} blobs`);
    }
  }

  #forget(node: string): void {
    for (const blob of this.#byNode.get(node) ?? []) {
      blob.holders.delete(node);
      this.#dropEmpty(blob);
    }
    this.#byNode.delete(node);
    for (const transfer of [...(this.#receiving.get(node) ?? [])]) this.#endTransfer(transfer);
  }

  #load(node: string): number {
    const transfers = this.#serving.get(node);
    if (!transfers) return 0;
    const deadlineMs = this.#clock.monotonicMs() - transferLifeMs;
    for (const transfer of [...transfers]) if (transfer.beganMs < deadlineMs) this.#endTransfer(transfer);
    return transfers.size;
  }

  /** Whether the chain of transfers to `node` starts at a holder of the blob and does not pass through `receiver`. */
  #isFed(blob: Blob, node: string, receiver: string): boolean {
    const seen = new Set<string>();
    for (let at = node; !blob.holders.has(at); ) {
      const transfer = blob.transfers.get(at);
      if (!transfer || at === receiver || seen.has(at)) return false;
      seen.add(at);
      at = transfer.from;
    }
    return true;
  }

  #endTransfer(transfer: Transfer | undefined): void {
    if (!transfer) return;
    transfer.blob.transfers.delete(transfer.receiver);
    removeFrom(this.#serving, transfer.from, transfer);
    removeFrom(this.#receiving, transfer.receiver, transfer);
  }

  #dropEmpty(blob: Blob): void {
    if (blob.holders.size > 0) return;
    for (const transfer of [...blob.transfers.values()]) this.#endTransfer(transfer);
    this.#blobs.delete(blob.digest);
  }
}

function addTo<T>(sets: Map<string, Set<T>>, key: string, value: T): void {
  const set = sets.get(key);
  if (set) set.add(value);
  else sets.set(key, new Set([value]));
}

function removeFrom<T>(sets: Map<string, Set<T>>, key: string, value: T): void {
  const set = sets.get(key);
  set?.delete(value);
  if (set?.size === 0) sets.delete(key);
}

function* candidates({ holders, transfers }: Blob): Generator<string> {
  yield* holders;
  yield* transfers.keys();
}
