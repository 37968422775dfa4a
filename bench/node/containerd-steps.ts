/** Records containerd's events with their times, to break down a pod's start independently of the agent. */

import { Events } from '../../src/gen/containerd/services/events/v1/events_pb.ts';
import type { Envelope } from '../../src/gen/containerd/types/event_pb.ts';
import { containerdClient } from '../../src/node-agent/runtime/containerd-client.ts';

const topics = ['/containers/create', '/tasks/start'];

export class ContainerdSteps {
  /** The times are `performance.now()` timestamps. */
  #steps: { readonly topic: string; readonly atMs: number }[] = [];
  readonly #client;
  readonly #stream;

  constructor(socket: string) {
    this.#client = containerdClient(Events, socket);
    const filters = topics.map((topic) => `topic=="${topic}"`);
    this.#stream = this.#client.serverStream(Events.method.subscribe, { filters });
    this.#stream.on('data', ({ topic, timestamp }: Envelope) => {
      const atMs = Number(timestamp?.seconds ?? 0n) * 1_000 + (timestamp?.nanos ?? 0) / 1e6;
      this.#steps.push({ topic, atMs: atMs - performance.timeOrigin });
    });
    // `close` cancels the stream, which raises an error here.
    this.#stream.on('error', () => undefined);
  }

  /**
   * Returns and clears the recorded times. For a pod with one container they are: sandbox created, sandbox started,
   * container created, container started.
   */
  take(): readonly number[] {
    const steps = this.#steps.map(({ atMs }) => atMs);
    this.#steps = [];
    return steps;
  }

  close(): void {
    this.#stream.cancel();
    this.#client.close();
  }
}
