import { status } from '@grpc/grpc-js';
import { DispatchError } from './dispatch-error.ts';
import type { NetworkStream } from './network/network-stream.ts';
import type { Session } from './session.ts';

/** The streams that agents have open to this master. */
export class AgentStreams {
  /** All open sessions, including those whose agent has not sent its Hello yet. */
  readonly sessions: Set<Session> = new Set();
  readonly network: Set<NetworkStream> = new Set();
  readonly #byNode = new Map<string, Session>();

  sessionOf(nodeName: string): Session | undefined {
    return this.#byNode.get(nodeName);
  }

  connectedNodes(): string[] {
    return [...this.#byNode.keys()];
  }

  /** Makes the session its node's current one, and aborts the previous one. */
  activate(session: Session): void {
    const older = this.#byNode.get(session.nodeName);
    this.#byNode.set(session.nodeName, session);
    older?.fail(new DispatchError(status.ABORTED, 'the node has opened another session'));
  }

  /** Forgets the session, and returns whether it was its node's current one. */
  remove(session: Session): boolean {
    this.sessions.delete(session);
    if (this.#byNode.get(session.nodeName) !== session) return false;
    return this.#byNode.delete(session.nodeName);
  }

  sendProgress(): void {
    for (const stream of [...this.#byNode.values(), ...this.network]) stream.progress();
  }

  closeNetworkStreams(reason: string): void {
    for (const stream of [...this.network]) stream.fail(new DispatchError(status.UNAVAILABLE, reason));
  }

  closeAll(reason: string): void {
    for (const stream of [...this.sessions, ...this.network])
      stream.fail(new DispatchError(status.UNAVAILABLE, reason));
  }
}
