/** The server side of the TLS handshake: admits or refuses a client, and logs refusals with their reasons. */
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { explainCertificate, withoutTime } from './certificate-problem.ts';
import { exchangeNotes, notesProtocol } from './handshake-notes.ts';
import { parseCertificates } from './pem.ts';

/**
 * The same message for the same address is not logged again within this interval, unless more than `maxRemembered`
 * distinct messages clear the record.
 */
const repeatMs = 60_000;
const maxRemembered = 200;

interface Log {
  warn(fields: object, message: string): void;
}

/** Options for `tls.createServer`: request a client certificate, and leave the decision to `admitClient`. */
export const admission = { requestCert: true, rejectUnauthorized: false } as const;

/**
 * Returns the problem with the client's certificate, or undefined if it is valid. `ca` is the PEM of the trusted CAs.
 */
export function clientProblem(socket: TLSSocket, ca: Buffer | string): string | undefined {
  if (socket.authorized) return undefined;
  return explainCertificate({
    code: String(socket.authorizationError),
    certificate: socket.getPeerX509Certificate(),
    trusted: parseCertificates(ca),
    nowMs: Date.now(),
  });
}

/** Returns the reason to refuse a client despite its valid certificate, or undefined to admit it. */
export type ScreenClient = (socket: TLSSocket) => string | undefined;

/** Logs certificate refusals and suppresses repeats. */
export class RefusalLog {
  /** An additional check that {@link admitClient} applies after certificate validation. */
  readonly screen: ScreenClient | undefined;
  readonly #logger: Log;
  readonly #loggedMs = new Map<string, number>();

  constructor(logger: Log, screen?: ScreenClient) {
    this.#logger = logger;
    this.screen = screen;
  }

  /** Logs that this server refused a client. `problem` is the text from {@link clientProblem}. */
  refused(address: string | undefined, problem: string): void {
    this.#logOnce(address, problem, 'refused a client');
  }

  /** Logs that a client rejected this server's certificate. */
  wasRefused(address: string | undefined, problem: string): void {
    this.#logOnce(address, problem, "a client rejected this server's certificate");
  }

  /** Handles `tlsClientError`. Logs only certificate alerts, not port scans or broken connections. */
  failed(address: string | undefined, error: Error): void {
    const alert = /alert (unknown ca|bad certificate|certificate \w+|unsupported certificate)/i.exec(
      error.message,
    )?.[1];
    if (alert) this.wasRefused(address, `it says "${alert.toLowerCase()}"`);
  }

  #logOnce(address: string | undefined, problem: string, message: string): void {
    const key = `${address} ${message} ${withoutTime(problem)}`;
    const nowMs = performance.now();
    if (nowMs - (this.#loggedMs.get(key) ?? Number.NEGATIVE_INFINITY) < repeatMs) return;
    if (this.#loggedMs.size >= maxRemembered) this.#loggedMs.clear();
    this.#loggedMs.set(key, nowMs);
    this.#logger.warn({ client: address, reason: problem }, message);
  }
}

/**
 * Handles `secureConnection`. Returns undefined to admit the client, the reason to refuse it, or `'notes'` for a
 * diagnostic connection (handshake-notes.ts), which this function then serves.
 */
export function admitClient(socket: TLSSocket, ca: Buffer | string, log: RefusalLog): string | undefined {
  const problem = clientProblem(socket, ca) ?? log.screen?.(socket);
  const address = (socket as Socket).remoteAddress;
  if (problem !== undefined) log.refused(address, problem);
  if (socket.alpnProtocol !== notesProtocol) return problem;
  void exchangeNotes(socket, { nowMs: Date.now(), problem }).then((note) => {
    // The client reports any problem that it has with this server's certificate. That report is logged only if the
    // client is authenticated.
    if (note?.problem !== undefined && problem === undefined) log.wasRefused(address, note.problem);
  });
  return 'notes';
}
