/**
 * Streams one blob from other nodes or the cluster's image cache. If a source fails, the next one resumes at the same
 * offset. The reader must verify the digest, as containerd does before it stores anything.
 */
import type { Logger } from '../../lib/logger.ts';
import type { Blob } from './blob.ts';

/**
 * The maximum number of sources tried per blob, and a lower limit before the first response, when containerd can still
 * fall back to the registry.
 */
const maxSources = 10;
const maxFirstSources = 3;

export interface Source {
  readonly node: string;
  readonly host: string;
  readonly port: number;
}

/** A source's response: the blob's content from the requested offset. */
export interface SourceAnswer {
  /** The size of the whole blob. */
  readonly sizeBytes: number;
  /** Each chunk needs to stay valid only until the next is requested. */
  readonly body: AsyncIterable<Buffer>;
}

export interface Peers {
  /**
   * Returns a source for the blob (a node, or the cluster's cache) that is not in `failed`, or undefined if there is
   * none.
   */
  find(digest: string, failed: readonly string[]): Promise<Source | undefined>;
  /** @throws Error if the source does not have the blob or cannot be reached */
  fetch(source: Source, digest: string, offset: number, signal: AbortSignal): Promise<SourceAnswer>;
}

interface Answer extends SourceAnswer {
  readonly source: Source;
  readonly offset: number;
}

export class Download implements Blob {
  readonly #digest: string;
  readonly #peers: Peers;
  readonly #logger: Logger;
  readonly #failed: string[] = [];
  #answer: Answer | undefined;
  /** Aborts the current request. */
  #abort = new AbortController();
  #isClosed = false;
  #sizeBytes: number | undefined;

  private constructor(digest: string, peers: Peers, logger: Logger) {
    this.#digest = digest;
    this.#peers = peers;
    this.#logger = logger;
  }

  /**
   * Resolves once a source has responded, or to undefined if there is no source or the first sources all fail. `offset`
   * is where reading will start. The caller must close the result.
   */
  static async begin(digest: string, peers: Peers, logger: Logger, offset = 0): Promise<Download | undefined> {
    const download = new Download(digest, peers, logger);
    return (await download.#ask(offset, maxFirstSources)) && download;
  }

  get sizeBytes(): number {
    return this.#sizeBytes ?? 0;
  }

  async *read(start: number, end: number): AsyncGenerator<Buffer> {
    for (let at = start; at < end; ) {
      if (this.#answer?.offset !== at) this.#leave();
      const answer = this.#answer ?? (await this.#ask(at, maxSources));
      if (!answer) throw new Error(`no other source can provide the rest of ${this.#digest}`);
      try {
        for await (const piece of answer.body) {
          const wanted = piece.subarray(0, end - at);
          at += wanted.length;
          yield wanted;
          if (at === end && end < answer.sizeBytes) return;
        }
        if (at < end) throw new Error(`the response ended after ${at} of ${end} bytes`);
      } catch (error) {
        this.#giveUp(answer.source, error as Error);
      } finally {
        this.#leave();
      }
    }
  }

  close(): void {
    this.#isClosed = true;
    this.#leave();
  }

  /** Requests the blob from `offset`, trying sources in turn. Returns undefined if none provides it. */
  async #ask(offset: number, limit: number): Promise<Answer | undefined> {
    while (this.#failed.length < limit && !this.#isClosed) {
      const source = await this.#peers.find(this.#digest, this.#failed);
      if (!source) return undefined;
      try {
        const answer = await this.#peers.fetch(source, this.#digest, offset, this.#abort.signal);
        this.#sizeBytes ??= answer.sizeBytes;
        if (this.#sizeBytes !== answer.sizeBytes)
          throw new Error(`the source reports a size of ${answer.sizeBytes} bytes instead of ${this.#sizeBytes}`);
        this.#answer = { ...answer, source, offset };
        return this.#answer;
      } catch (error) {
        this.#giveUp(source, error as Error);
        this.#leave();
      }
    }
    return undefined;
  }

  /**
   * Marks the source as failed.
   *
   * @throws the error if the download is already closed
   */
  #giveUp({ node }: Source, error: Error): void {
    if (this.#isClosed) throw error;
    this.#logger.info(
      { node, digest: this.#digest, reason: error.message },
      'cannot get a blob from a node; trying another source, if there is one',
    );
    this.#failed.push(node);
  }

  #leave(): void {
    this.#answer = undefined;
    this.#abort.abort();
    this.#abort = new AbortController();
  }
}
