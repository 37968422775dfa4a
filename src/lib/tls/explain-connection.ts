/** Explains on the client side why a TLS connection fails, by making one extra diagnostic connection. */
import { connect, type PeerCertificate, type TLSSocket } from 'node:tls';
import { explainCertificate, isCertificateError } from './certificate-problem.ts';
import { describeClientRefusal, exchangeNotes, notesProtocol } from './handshake-notes.ts';
import { parseCertificates } from './pem.ts';

const timeoutMs = 3_000;
/** If the two clocks differ by more than this, the explanation says so. */
const clockToleranceMs = 30_000;

export interface ExplainOptions {
  readonly host: string;
  readonly port: number;
  /** The PEM data that the failed connection used. */
  readonly ca: Buffer | string;
  readonly cert?: Buffer | string | undefined;
  readonly key?: Buffer | string | undefined;
  /**
   * Checks that a certificate signed by the cluster CA belongs to the intended server. Default: it must name the host.
   */
  readonly checkServer?: ((certificate: PeerCertificate) => Error | undefined) | undefined;
}

/** A connection that failed because of a certificate; the message says which and why. */
export class CertificateRefusal extends Error {
  override readonly name = 'CertificateRefusal';
}

/**
 * For a certificate error, reconnects and returns an error that explains it. Other errors, and those for which it finds
 * no explanation, are returned unchanged.
 */
export async function explained(error: Error, options: ExplainOptions): Promise<Error> {
  if (!isCertificateError(error)) return error;
  const reason = await explainConnection(options).catch(() => undefined);
  return reason === undefined ? error : new CertificateRefusal(reason, { cause: error });
}

/**
 * Returns the explanation, or undefined if neither side reports a certificate problem or the TLS handshake does not
 * complete.
 */
export async function explainConnection(options: ExplainOptions): Promise<string | undefined> {
  const { host, port, ca, cert, key, checkServer } = options;
  const address = `${host.includes(':') ? `[${host}]` : host}:${port}`;
  const socket = connect({
    ...{ host, port, ca, cert, key },
    rejectUnauthorized: false,
    ALPNProtocols: [notesProtocol, 'h2', 'http/1.1'],
    ...(checkServer && { checkServerIdentity: (_: string, certificate: PeerCertificate) => checkServer(certificate) }),
  });
  if (!(await isSecure(socket))) return undefined;
  const theirs = serverProblem(socket, ca, host);
  if (socket.alpnProtocol !== notesProtocol) {
    socket.destroy();
    return theirs && `${address} is refused: ${theirs}`;
  }
  const note = await exchangeNotes(socket, { nowMs: Date.now(), problem: theirs });
  const parts = [
    ...(theirs ? [`${address} is refused: ${theirs}`] : []),
    ...(note?.problem ? [describeClientRefusal(address, note.problem)] : []),
  ];
  if (parts.length === 0) return undefined;
  const aheadMs = (note?.nowMs ?? Number.NaN) - Date.now();
  if (Math.abs(aheadMs) > clockToleranceMs)
    parts.push(
      `its clock is ${Math.round(Math.abs(aheadMs) / 1000)} s ${aheadMs > 0 ? 'ahead of' : 'behind'} the one here`,
    );
  return parts.join('; ');
}

function isSecure(socket: TLSSocket): Promise<boolean> {
  return new Promise((resolve) => {
    const timer = setTimeout(() => socket.destroy(), timeoutMs);
    socket.once('secureConnect', () => {
      clearTimeout(timer);
      resolve(true);
    });
    socket.on('error', () => socket.destroy());
    socket.once('close', () => {
      clearTimeout(timer);
      resolve(false);
    });
  });
}

/**
 * Returns the problem with the server's certificate, or undefined if it is valid. `ca` is the PEM of the trusted CAs.
 */
export function serverProblem(socket: TLSSocket, ca: Buffer | string, host?: string): string | undefined {
  if (socket.authorized) return undefined;
  return explainCertificate({
    code: String(socket.authorizationError),
    certificate: socket.getPeerX509Certificate(),
    trusted: parseCertificates(ca),
    host,
    nowMs: Date.now(),
  });
}
