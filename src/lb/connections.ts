/**
 * Tracks the load balancer's connections for graceful shutdown. The load balancer does not parse requests, so it
 * assumes that a response is pending if the client sent data last, or the backend has sent nothing yet.
 */
import type { Socket } from 'node:net';
import { sleep } from '../lib/async/sleep.ts';

/**
 * The idle time that `finish` requires at first before it closes a connection. Pauses within a response rarely last
 * longer.
 */
const longestQuietMs = 20;
const shortestQuietMs = 2;

interface Conversation {
  backend?: Socket;
  /** Whether a response is assumed to be pending: the client sent data last, or the backend has sent none yet. */
  isAwaited: boolean;
  /** The last time at which either side sent data, or else the time at which the client connected. */
  heardAtMs: number;
}

export class Connections {
  readonly #open = new Map<Socket, Conversation>();

  /** Tracks a client until its connection closes. */
  begin(client: Socket): void {
    this.#open.set(client, { isAwaited: true, heardAtMs: performance.now() });
    client.once('close', () => this.#open.delete(client));
  }

  /**
   * Must be called in the same event loop turn that pipes the two sockets, because a `data` listener starts the flow.
   */
  follow(client: Socket, backend: Socket): void {
    const conversation = this.#open.get(client);
    if (!conversation) return;
    conversation.backend = backend;
    const asked = () => {
      conversation.isAwaited = true;
      conversation.heardAtMs = performance.now();
    };
    client.on('data', asked);
    backend.on('data', () => {
      conversation.isAwaited = false;
      conversation.heardAtMs = performance.now();
    });
    backend.once('close', () => client.off('data', asked));
  }

  /**
   * Gracefully closes each connection once it is idle and no response is pending. Resolves when all are closed, or
   * after `timeoutMs`. The required idle time shrinks as the deadline nears, because a busy connection has only short
   * pauses.
   */
  async finish(timeoutMs: number): Promise<void> {
    const deadlineMs = performance.now() + timeoutMs;
    for (;;) {
      const left = (deadlineMs - performance.now()) / timeoutMs;
      if (this.#open.size === 0 || left <= 0) return;
      const quietMs = Math.max(shortestQuietMs, longestQuietMs * left ** 2);
      for (const [client, { backend, isAwaited, heardAtMs }] of this.#open) {
        if (isAwaited || performance.now() - heardAtMs < quietMs) continue;
        backend?.unpipe(client);
        client.end();
      }
      await sleep(quietMs);
    }
  }

  cut(): void {
    for (const client of this.#open.keys()) client.destroy();
  }
}
