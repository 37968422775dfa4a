/** The credentials that each open connection has used, so that a revocation also ends watches and other streams. */
import type { Credential } from '../types.ts';

/** A socket or an HTTP/2 session. */
export interface Connection {
  readonly destroyed: boolean;
  once(event: 'close', listener: () => void): unknown;
  destroy(): unknown;
}

export class OpenConnections {
  /** For each connection, the oldest credential of each holder. Revoking a newer credential also revokes the oldest. */
  readonly #used = new Map<Connection, Map<string, Credential>>();

  add(connection: Connection, credential: Credential): void {
    let used = this.#used.get(connection);
    if (!used) {
      if (connection.destroyed) return;
      used = new Map();
      this.#used.set(connection, used);
      connection.once('close', () => this.#used.delete(connection));
    }
    const known = used.get(credential.holder);
    if (!known || credential.issuedMs < known.issuedMs) used.set(credential.holder, credential);
  }

  closeWhere(isRevoked: (credential: Credential) => boolean): void {
    for (const [connection, used] of this.#used) if (used.values().some(isRevoked)) connection.destroy();
  }
}
