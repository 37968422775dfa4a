/**
 * After a failed connection, both sides exchange their verdict on each other's certificate over a separate connection.
 * This is needed because a TLS 1.3 client completes the handshake before the server checks its certificate, and Node.js
 * closes refused connections silently. An agent can thus report that the master rejects its expired certificate, and
 * the master can log a client's rejection.
 *
 * The connection is identified by its ALPN protocol (RFC 7301). Each side sends one line of JSON: `{"nowMs": 0,
 * "problem": "..."}`. `problem` is omitted if there is none.
 */
import type { TLSSocket } from 'node:tls';

export const notesProtocol = 'trimast-notes/1';
const maxNoteBytes = 4_096;
const maxProblemLength = 600;
const timeoutMs = 2_000;
const refusesClient = ' refuses this client: ';

export interface HandshakeNote {
  readonly nowMs: number;
  /** The problem with the recipient's certificate. */
  readonly problem?: string | undefined;
}

/** Describes the problem that the server at `address` reported with this client's certificate. */
export function describeClientRefusal(address: string, problem: string): string {
  return `${address}${refusesClient}${problem}`;
}

/** Whether the explanation of a failed connection includes a text from {@link describeClientRefusal}. */
export function isClientRefusal(explanation: string): boolean {
  return explanation.includes(refusesClient);
}

/** Sends `own`, closes the connection, and resolves with the peer's note, or undefined if there is no valid one. */
export function exchangeNotes(socket: TLSSocket, own: HandshakeNote): Promise<HandshakeNote | undefined> {
  return new Promise((resolve) => {
    let text = '';
    const timer = setTimeout(() => socket.destroy(), timeoutMs);
    socket.setEncoding('utf8');
    socket.on('data', (piece: string) => {
      text += piece;
      if (text.includes('\n') || text.length > maxNoteBytes) socket.end();
    });
    socket.on('error', () => socket.destroy());
    socket.once('close', () => {
      clearTimeout(timer);
      resolve(parseNote(text));
    });
    socket.write(`${JSON.stringify(own)}\n`);
  });
}

function parseNote(text: string): HandshakeNote | undefined {
  const end = text.indexOf('\n');
  if (end < 0 || end > maxNoteBytes) return undefined;
  try {
    const { nowMs, problem } = JSON.parse(text.slice(0, end)) as Record<string, unknown>;
    // Strip control characters, because the text is printed to a terminal.
    const plain = typeof problem === 'string' ? problem.replace(/\p{C}+/gu, ' ').slice(0, maxProblemLength) : undefined;
    return { nowMs: Number(nowMs), problem: plain };
  } catch {
    return undefined;
  }
}
