/**
 * Presents the blobs of all nodes as one replicated store. An upload goes to one node, and any further copies are made
 * from there before it is acknowledged. The caller records which nodes hold each blob. A read fails over to another
 * copy, even midway.
 */
import { randomUUID } from 'node:crypto';
import { ExpiringCache } from '../../lib/cache/expiring-cache.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import type { Digest } from '../digest.ts';
import { RegistryError } from '../registry-error.ts';
import type { NodeAddress, NodeStore } from './node-store.ts';
import { type Candidate, chooseNodes } from './placement.ts';

/** In a large cluster, only this many nodes, chosen at random, are queried for free space. */
const maxAsked = 12;
const spaceLifeMs = 5_000;

export interface KeptBlobsOptions {
  readonly store: NodeStore;
  /** Returns the nodes that are currently ready. */
  readonly nodes: () => Promise<readonly NodeAddress[]>;
  /** Returns the wanted number of copies of each blob. */
  readonly copies: () => Promise<number>;
  readonly random: () => number;
  readonly clock: Clock;
  readonly logger: Logger;
}

export interface KeptBlob {
  readonly digest: Digest;
  readonly sizeBytes: number;
  readonly nodes: readonly string[];
}

export class KeptBlobs {
  readonly #options: KeptBlobsOptions;
  readonly #space: ExpiringCache<number>;

  constructor(options: KeptBlobsOptions) {
    this.#options = options;
    this.#space = new ExpiringCache(1_000, options.clock);
  }

  /** Starts an upload. Its ID contains the node's name, so any master can continue it. */
  async begin(): Promise<string> {
    const { store, copies } = this.#options;
    const id = randomUUID();
    let reason: unknown;
    for (const node of await this.choose(0, (await copies()) + 1)) {
      try {
        await store.begin(node, id);
        return `${id}.${node.name}`;
      } catch (error) {
        reason = error;
      }
    }
    throw (
      reason ??
      new RegistryError(
        'UNAVAILABLE',
        'cannot store the image: every node that was checked is full, has image storage turned off, or does not respond',
      )
    );
  }

  async offset(upload: string): Promise<number> {
    const { node, id } = await this.#nodeOf(upload);
    return this.#options.store.offset(node, id);
  }

  async append(
    upload: string,
    offset: number | undefined,
    source: AsyncIterable<Buffer>,
    signal?: AbortSignal,
  ): Promise<number> {
    const { node, id } = await this.#nodeOf(upload);
    return this.#options.store.append(node, id, offset, source, signal);
  }

  async cancel(upload: string): Promise<void> {
    const { node, id } = await this.#nodeOf(upload);
    await this.#options.store.cancel(node, id);
  }

  /**
   * Completes the upload, copies the blob to other nodes as {@link copy} does, and returns the nodes that confirmed
   * that they have it.
   */
  async commit(upload: string, digest: Digest): Promise<KeptBlob> {
    const { node, id } = await this.#nodeOf(upload);
    const { sizeBytes } = await this.#options.store.commit(node, id, digest);
    const copies = await this.copy(digest, sizeBytes, [node]);
    // Copying may have taken long. Pin the copies, so that they are not garbage-collected before the caller records
    // them.
    const nodes = await this.pin({ digest, sizeBytes, nodes: copies });
    if (nodes.length === 0)
      throw new RegistryError('UNAVAILABLE', `no node could confirm that it still has ${digest}: push it again`);
    return { digest, sizeBytes, nodes };
  }

  /**
   * Creates the missing copies, and returns all nodes that then hold one, including `holders`. Fewer copies are
   * accepted if too few nodes are available.
   *
   * @throws the last error, if a copy fails and the other chosen nodes cannot make up for it
   */
  async copy(digest: Digest, sizeBytes: number, holders: readonly NodeAddress[]): Promise<string[]> {
    const { store, logger } = this.#options;
    const names = holders.map(({ name }) => name);
    const wantedCopies = await this.#options.copies();
    const others = await this.choose(sizeBytes, wantedCopies + 1, names);
    let reason: unknown;
    for (const node of others) {
      if (names.length >= wantedCopies) break;
      try {
        await fromAny(holders, (from) => store.copy(node, digest, from));
        names.push(node.name);
      } catch (error) {
        reason = error;
        logger.warn({ node: node.name, digest, reason: (error as Error).message }, 'cannot copy a blob to a node');
      }
    }
    if (names.length < wantedCopies && reason) throw reason;
    return names;
  }

  /** Pins the blob for a minute, and returns the ready nodes that confirmed that they still have it. */
  async pin({ digest, nodes }: KeptBlob): Promise<string[]> {
    const asked = await this.#addresses(nodes);
    const found = await Promise.all(
      asked.map((node) =>
        this.#options.store.pin(node, digest).then(
          () => [node.name],
          () => [],
        ),
      ),
    );
    return found.flat();
  }

  /**
   * Reads the range from `start` to `end` (exclusive), and resolves when the first bytes arrive. `onMissing` is called
   * for a node that has lost its copy.
   *
   * @throws RegistryError if no copy can be read
   */
  async read(
    { digest, nodes }: KeptBlob,
    start: number,
    end: number,
    onMissing: (node: string) => void,
    signal?: AbortSignal,
  ): Promise<AsyncIterable<Buffer>> {
    const { store, logger } = this.#options;
    const holders = await this.#addresses(nodes);
    if (this.#options.random() < 0.5) holders.reverse();
    let reason: unknown = new RegistryError(
      'UNAVAILABLE',
      nodes.length === 0
        ? `the data of ${digest} is missing: no node has a copy. Bring back the disk that held it, or push the image again`
        : `${digest} is stored only on nodes that are not ready: ${nodes.join(', ')}`,
    );
    const failed = (node: NodeAddress, error: unknown) => {
      reason = error;
      if (error instanceof RegistryError && error.code === 'BLOB_UNKNOWN') onMissing(node.name);
      logger.warn(
        { node: node.name, digest, reason: (error as Error).message },
        'cannot read a blob from a node; trying the next copy, if there is one',
      );
    };
    const open = async (at: number): Promise<{ node: NodeAddress; content: AsyncIterable<Buffer> }> => {
      for (let node = holders.shift(); node; node = holders.shift()) {
        try {
          return { node, content: await store.read(node, digest, at, end, signal) };
        } catch (error) {
          signal?.throwIfAborted();
          failed(node, error);
        }
      }
      throw reason;
    };
    let current = await open(start);
    return (async function* () {
      for (let at = start; at < end; ) {
        try {
          for await (const chunk of current.content) {
            at += chunk.length;
            yield chunk;
          }
          if (at < end) throw new Error(`the node's response ended ${end - at} bytes early`);
        } catch (error) {
          signal?.throwIfAborted();
          failed(current.node, error);
          current = await open(at);
        }
      }
    })();
  }

  /**
   * Returns up to `count` ready nodes with space for the blob, most free space first, excluding those in `without`. In
   * a large cluster, only a random sample of nodes is considered.
   */
  async choose(sizeBytes: number, count: number, without: readonly string[] = []): Promise<NodeAddress[]> {
    const ready = (await this.#options.nodes()).filter(({ name }) => !without.includes(name));
    const asked = ready.length > maxAsked ? this.#some(ready) : ready;
    const candidates = await Promise.all(asked.map((node) => this.#candidate(node)));
    return chooseNodes(
      candidates.filter((one) => one !== undefined),
      sizeBytes,
      count,
    );
  }

  async #candidate(node: NodeAddress): Promise<Candidate | undefined> {
    const known = this.#space.get(node.name);
    if (known !== undefined) return { node, freeBytes: known };
    try {
      const { freeBytes } = await this.#options.store.space(node);
      this.#space.set(node.name, freeBytes, spaceLifeMs);
      return { node, freeBytes };
    } catch {
      // The node stores no images, or does not respond.
      return undefined;
    }
  }

  #some(nodes: readonly NodeAddress[]): NodeAddress[] {
    const first = Math.floor(this.#options.random() * nodes.length);
    return [...nodes, ...nodes].slice(first, first + maxAsked);
  }

  async #addresses(names: readonly string[]): Promise<NodeAddress[]> {
    return (await this.#options.nodes()).filter(({ name }) => names.includes(name));
  }

  async #nodeOf(upload: string): Promise<{ node: NodeAddress; id: string }> {
    const dot = upload.indexOf('.');
    const [node] = dot < 0 ? [] : await this.#addresses([upload.slice(dot + 1)]);
    if (node) return { node, id: upload.slice(0, dot) };
    throw new RegistryError(
      'BLOB_UPLOAD_UNKNOWN',
      'this upload is unknown, or its node is no longer ready: start a new upload',
    );
  }
}

async function fromAny<T>(holders: readonly NodeAddress[], ask: (from: NodeAddress) => Promise<T>): Promise<T> {
  let reason: unknown;
  for (const from of holders) {
    try {
      return await ask(from);
    } catch (error) {
      reason = error;
    }
  }
  throw reason;
}
