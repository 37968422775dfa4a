/**
 * What a load balancer carries between clients and backends. It copies bytes and knows nothing of requests, but who spoke last says whether somebody waits
 * for an answer: so it can end without taking one away.
 */
import type { Socket } from 'node:net';
import { setTimeout } from 'node:timers/promises';

/** An answer in several pieces has no longer pauses, mostly. */
const longestQuietMs = 20;
const shortestQuietMs = 2;

interface Conversation {
  backend?: Socket;
  /** The client has said something since it was last answered. */
  isAwaited: boolean;
  /** When one of them spoke last. */
  heardAtMs: number;
}

export class Connections {
  readonly #open = new Map<Socket, Conversation>();

  /** A client is here, until its connection closes. */
  begin(client: Socket): void {
    this.#open.set(client, { isAwaited: true, heardAtMs: performance.now() });
    client.once('close', () => this.#open.delete(client));
  }

  /** To be called in the turn in which the two are joined, as listening makes data flow. */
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
   * Each client's connection ends, properly, when it is quiet and nobody waits for an answer there. Resolves when all have ended, at the latest after
   * `timeoutMs`. A connection that is in use all the time has short pauses only: the more time has passed, the shorter one will do.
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
      await setTimeout(quietMs);
    }
  }

  cut(): void {
    for (const client of this.#open.keys()) client.destroy();
  }
}
