/** A server's side of a handshake: who may go on, and a line in the log about everybody else, with the reason. */
import type { Socket } from 'node:net';
import type { TLSSocket } from 'node:tls';
import { explainCertificate, withoutTime } from './certificate-problem.ts';
import { exchangeNotes, notesProtocol } from './handshake-notes.ts';
import { parseCertificates } from './pem.ts';

/** The same again, from the same address, is told only once in this time. */
const repeatMs = 60_000;
const maxRemembered = 200;

interface Log {
  warn(fields: object, message: string): void;
}

/** For `tls.createServer`: clients must show a certificate, and `admitClient` is who judges it. */
export const admission = { requestCert: true, rejectUnauthorized: false } as const;

/** What is wrong with the certificate of this client; undefined: nothing. `ca`: PEM of the authorities that are trusted here. */
export function clientProblem(socket: TLSSocket, ca: Buffer | string): string | undefined {
  if (socket.authorized) return undefined;
  return explainCertificate({
    code: String(socket.authorizationError),
    certificate: socket.getPeerX509Certificate(),
    trusted: parseCertificates(ca),
    nowMs: Date.now(),
  });
}

/** Why a client with a valid certificate is refused all the same; undefined if it is not. */
export type ScreenClient = (socket: TLSSocket) => string | undefined;

/** Tells apart what was told already. */
export class RefusalLog {
  /** The server's own reasons for a refusal, which {@link admitClient} adds to those of TLS. */
  readonly screen: ScreenClient | undefined;
  readonly #logger: Log;
  readonly #toldMs = new Map<string, number>();

  constructor(logger: Log, screen?: ScreenClient) {
    this.#logger = logger;
    this.screen = screen;
  }

  /** `problem`: as {@link clientProblem} has it. */
  refused(address: string | undefined, problem: string): void {
    this.#tell(address, problem, 'refused a client');
  }

  /** The client did not take this server's certificate. */
  wasRefused(address: string | undefined, problem: string): void {
    this.#tell(address, problem, 'a client does not accept the certificate of this server');
  }

  /** For `tlsClientError`: only what is about certificates; port scanners and broken connections are nobody's fault here. */
  failed(address: string | undefined, error: Error): void {
    const alert = /alert (unknown ca|bad certificate|certificate \w+|unsupported certificate)/i.exec(
      error.message,
    )?.[1];
    if (alert) this.wasRefused(address, `it says "${alert.toLowerCase()}"`);
  }

  #tell(address: string | undefined, problem: string, message: string): void {
    const key = `${address} ${message} ${withoutTime(problem)}`;
    const nowMs = performance.now();
    if (nowMs - (this.#toldMs.get(key) ?? Number.NEGATIVE_INFINITY) < repeatMs) return;
    if (this.#toldMs.size >= maxRemembered) this.#toldMs.clear();
    this.#toldMs.set(key, nowMs);
    this.#logger.warn({ client: address, reason: problem }, message);
  }
}

/** For `secureConnection`. The problem of a client that must not be served; `'notes'` for a connection that is only about that, and is being dealt with. */
export function admitClient(socket: TLSSocket, ca: Buffer | string, log: RefusalLog): string | undefined {
  const problem = clientProblem(socket, ca) ?? log.screen?.(socket);
  const address = (socket as Socket).remoteAddress;
  if (problem !== undefined) log.refused(address, problem);
  if (socket.alpnProtocol !== notesProtocol) return problem;
  void exchangeNotes(socket, { nowMs: Date.now(), problem }).then((note) => {
    // What strangers write does not come into the log.
    if (note?.problem !== undefined && problem === undefined) log.wasRefused(address, note.problem);
  });
  return 'notes';
}
