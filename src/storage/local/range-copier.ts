/**
 * Copies ranges from one file to the same offsets of another, in a thread of its own. A database changes many small
 * ranges, and a round trip through the event loop for each would make the copy slower than the database.
 */
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import type { ByteRange } from './changed-chunks.ts';

/** The worker's source code. It is inline, so that the thread needs no installed file. */
const copying = `
const { closeSync, openSync, readSync, writeSync } = process.getBuiltinModule('node:fs');
const { parentPort, workerData: { from, to } } = process.getBuiltinModule('node:worker_threads');
const buffer = Buffer.allocUnsafe(1024 * 1024);
const [zeros, old] = [Buffer.alloc(buffer.length), Buffer.allocUnsafe(buffer.length)];
const isZero = (bytes, length) => bytes.compare(zeros, 0, length, 0, length) === 0;
parentPort.on('message', (ranges) => {
  const [source, target] = [openSync(from, 'r'), openSync(to, 'r+')];
  for (const { offset, length } of ranges)
    for (let at = offset; at < offset + length; at += buffer.length) {
      const wanted = Math.min(buffer.length, offset + length - at);
      const read = readSync(source, buffer, 0, wanted, at);
      // A discarded range must not fill a hole of the copy.
      if (isZero(buffer, read) && readSync(target, old, 0, read, at) === wanted && isZero(old, read)) continue;
      const copied = writeSync(target, buffer, 0, read, at);
      if (copied !== wanted) throw new Error('only ' + copied + ' of ' + wanted + ' bytes were copied to ' + to);
    }
  closeSync(source);
  closeSync(target);
  parentPort.postMessage('copied');
});`;

export class RangeCopier {
  readonly #worker: Worker;
  readonly #failed = new AbortController();

  constructor(from: string, to: string) {
    this.#worker = new Worker(copying, { eval: true, execArgv: [], workerData: { from, to } });
    this.#worker.on('error', (error) => this.#failed.abort(error));
  }

  /** Calls must not overlap. A failure terminates the thread, and Node.js then closes its files. */
  async copy(ranges: readonly ByteRange[], canceled: AbortSignal): Promise<void> {
    const signal = AbortSignal.any([canceled, this.#failed.signal]);
    signal.throwIfAborted();
    this.#worker.postMessage(ranges);
    try {
      await once(this.#worker, 'message', { signal });
    } catch (error) {
      this.#failed.abort(error);
      await this.close();
      throw signal.reason;
    }
  }

  async close(): Promise<void> {
    await this.#worker.terminate();
  }
}
