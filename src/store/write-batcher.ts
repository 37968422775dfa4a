/**
 * Packs the commands of one event loop turn into as few entries as the batch limits allow, and gives each caller its
 * own command's result. If no entry is in flight, commands are proposed in a microtask instead, because waiting for the
 * end of the turn would only delay a lone writer.
 */
import type { Proposer } from '../raft/types.ts';
import type { ApplyResult } from './apply.ts';
import { compressBatch, encodeBatch } from './batch.ts';
import { maxBatchBytes, maxBatchCommands } from './limits.ts';

/** Smaller batches are not worth compression's fixed cost of 0.1 ms. */
const minCompressedBytes = 8 << 10;
/**
 * After a batch that did not shrink to half, as with encrypted values, compression is not tried on this many large
 * batches.
 */
const untriedBatches = 8;

/** Called once, with either the result or an error. */
export type Settle = (error: unknown, result: ApplyResult | undefined) => void;

export class WriteBatcher {
  readonly #proposer: Pick<Proposer<ApplyResult>, 'propose'>;
  readonly #mayCompress: () => boolean;
  #untried = 0;
  #commands: Uint8Array[] = [];
  #settles: Settle[] = [];
  #bytes = 0;
  /** The number of entries that are proposed but not settled. */
  #inFlight = 0;

  constructor(proposer: Pick<Proposer<ApplyResult>, 'propose'>, mayCompress: () => boolean = () => false) {
    this.#proposer = proposer;
    this.#mayCompress = mayCompress;
  }

  add(command: Uint8Array, settle: Settle): void {
    const full = this.#commands.length === maxBatchCommands || this.#bytes + command.length > maxBatchBytes;
    if (full && this.#commands.length > 0) this.#flush();
    if (this.#commands.push(command) === 1) {
      if (this.#inFlight === 0) queueMicrotask(this.#flushTurn);
      else setImmediate(this.#flushTurn);
    }
    this.#settles.push(settle);
    this.#bytes += command.length;
  }

  readonly #flushTurn = (): void => {
    if (this.#commands.length > 0) this.#flush();
  };

  #smallest(batch: Uint8Array): Uint8Array {
    if (batch.length < minCompressedBytes || !this.#mayCompress()) return batch;
    if (this.#untried > 0) {
      this.#untried--;
      return batch;
    }
    const compressed = compressBatch(batch);
    if (compressed.length <= batch.length / 2) return compressed;
    this.#untried = untriedBatches;
    return batch;
  }

  #flush(): void {
    const commands = this.#commands;
    const settles = this.#settles;
    this.#commands = [];
    this.#settles = [];
    this.#bytes = 0;
    this.#inFlight++;
    const single = commands.length === 1;
    this.#proposer.propose(single ? commands[0]! : this.#smallest(encodeBatch(commands))).then(
      (applied) => {
        this.#inFlight--;
        if (applied.type === 'batch')
          for (const [index, settle] of settles.entries()) settle(undefined, applied.results[index]);
        else for (const settle of settles) settle(undefined, applied);
      },
      (error: unknown) => {
        this.#inFlight--;
        for (const settle of settles) settle(error, undefined);
      },
    );
  }
}
