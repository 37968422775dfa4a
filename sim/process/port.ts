/**
 * The channel between the two threads of a process. Messages arrive in order, after a delay, in the receiving thread's
 * lane. The API thread uses `forApi` as its Worker.
 */
import type { Worker } from 'node:worker_threads';
import type { ApiPort } from '../../src/raft/raft-thread.ts';
import type { FromWorker, ToWorker } from '../../src/raft/thread-messages.ts';
import type { Lane } from '../runtime/lane.ts';

export class Port implements ApiPort {
  readonly #raft: Lane;
  readonly #api: Lane;
  readonly #delayMs: () => number;
  #toApiMs = 0;
  #toRaftMs = 0;
  #onApiMessage: (message: FromWorker) => void = () => undefined;
  #onApiError: (error: Error) => void = () => undefined;
  #onRaftMessage: ((message: ToWorker) => void) | undefined;
  /** Called with each message at the moment when the Raft thread posts it. */
  onPosted: (message: FromWorker) => void = () => undefined;

  constructor(raft: Lane, api: Lane, delayMs: () => number) {
    this.#raft = raft;
    this.#api = api;
    this.#delayMs = delayMs;
  }

  on(_event: 'message', listener: (message: ToWorker) => void): void {
    this.#onRaftMessage = listener;
  }

  off(): void {
    this.#onRaftMessage = undefined;
  }

  postMessage(message: FromWorker): void {
    this.onPosted(message);
    const nowMs = this.#raft.realMs();
    this.#toApiMs = Math.max(nowMs + this.#delayMs(), this.#toApiMs);
    this.#api.at(this.#toApiMs - nowMs, () => this.#onApiMessage(message));
  }

  failed(error: Error): void {
    this.#api.at(0, () => this.#onApiError(error));
  }

  get forApi(): Worker {
    const listen = (event: string, listener: (value: never) => void) => {
      if (event === 'message') this.#onApiMessage = listener as (message: FromWorker) => void;
      else if (event === 'error') this.#onApiError = listener as (error: Error) => void;
    };
    const postMessage = (message: ToWorker) => {
      const nowMs = this.#api.realMs();
      this.#toRaftMs = Math.max(nowMs + this.#delayMs(), this.#toRaftMs);
      this.#raft.at(this.#toRaftMs - nowMs, () => this.#onRaftMessage?.(message));
    };
    return {
      on: listen,
      once: listen,
      off: () => undefined,
      postMessage,
      terminate: async () => 0,
    } as unknown as Worker;
  }
}
