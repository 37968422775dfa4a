/**
 * Polls one backend's `/readyz` over a persistent TLS connection. If the connection to a ready backend closes, as when
 * it shuts down or dies, the next check runs almost at once instead of at the next interval.
 */
import { Agent, request } from 'node:https';
import type { Socket } from 'node:net';
import { lifelineHeader } from '../lib/cluster-protocol/lifeline.ts';
import { type KnownMasters, mastersHeader, parseMasters } from '../lib/cluster-protocol/masters-header.ts';
import { isCertificateError } from '../lib/tls/certificate-problem.ts';
import { explainConnection } from '../lib/tls/explain-connection.ts';
import type { IdentityPems, ReloadingCertificates } from '../lib/tls/reloading-certificates.ts';

/** `ready`: status 200. `unready`: any other status. `late`: no response yet. `unreachable`: the connection failed. */
export interface Health {
  readonly state: 'ready' | 'unready' | 'late' | 'unreachable';
  readonly reason: string;
  /** The backend's lifeline port, if it sent one; see src/lib/cluster-protocol/lifeline.ts. */
  readonly lifelinePort?: number;
  /** The list of masters, if the backend sent one. */
  readonly masters?: KnownMasters | undefined;
}

export interface HealthCheckOptions {
  readonly host: string;
  readonly port: number;
  readonly certificates: Pick<ReloadingCertificates, 'current'>;
  /** Default `/readyz`. */
  readonly path?: string | undefined;
  readonly intervalMs: number;
  /** The backend is reported as `late` whenever another `timeoutMs` passes without a response. */
  readonly timeoutMs: number;
  readonly onResult: (health: Health) => void;
}

/** The delay before an early check. It prevents a busy loop if a backend closes every connection immediately. */
const minimumPauseMs = 20;
/**
 * A check is abandoned only after this many timeouts, because a new TLS connection would cost a slow backend more work
 * than responding on the existing one.
 */
const patience = 10;
const unauthorized = 401;
const maxRefusalLength = 1_000;

/** Runs until the returned function is called. */
export function startHealthCheck(options: HealthCheckOptions): () => void {
  const agentOf = (pems: IdentityPems) => new Agent({ keepAlive: true, maxSockets: 1, ...pems });
  let pems = options.certificates.current;
  let agent = agentOf(pems);
  const watched = new WeakSet<Socket>();
  let stopped = false;
  let checking = false;
  let again = false;
  let wasReady = false;
  let timer: NodeJS.Timeout | undefined;

  function plan(delayMs: number): void {
    clearTimeout(timer);
    if (!stopped) timer = setTimeout(check, delayMs);
  }

  /** Runs the next check early after the connection has closed, unless the backend was already not ready. */
  function hurry(): void {
    if (!wasReady) return;
    if (checking) again = true;
    else plan(minimumPauseMs);
  }

  /** Replaces the connection if the certificate or CA has changed. */
  function useCurrent(): void {
    const { current } = options.certificates;
    if (current.cert === pems.cert && current.ca === pems.ca) return;
    pems = current;
    agent.destroy();
    agent = agentOf(pems);
  }

  function check(): void {
    checking = true;
    again = false;
    useCurrent();
    let settled = false;
    let timeouts = 0;
    const settle = (health: Health): void => {
      if (settled) return;
      settled = true;
      clearInterval(deadline);
      checking = false;
      wasReady = health.state === 'ready';
      if (stopped) return;
      options.onResult(health);
      plan(again ? minimumPauseMs : options.intervalMs);
    };
    const call = request(
      { agent, host: options.host, port: options.port, path: options.path ?? '/readyz' },
      (response) => {
        let refusal = '';
        // The body of a 401 explains what is wrong with the client certificate.
        if (response.statusCode === unauthorized)
          response.on('data', (piece: Buffer) => {
            if (refusal.length < maxRefusalLength) refusal += `${refusal === '' ? ': ' : ''}${piece}`;
          });
        else response.resume();
        response.once('end', () => {
          const ready = response.statusCode === 200;
          const lifelinePort = Number(response.headers[lifelineHeader] ?? 0);
          settle({
            state: ready ? 'ready' : 'unready',
            reason: `/readyz answered ${response.statusCode}${refusal}`,
            masters: parseMasters(response.headers[mastersHeader] as string | undefined),
            ...(lifelinePort > 0 && lifelinePort < 65_536 && { lifelinePort }),
          });
        });
        response.once('error', (error) => settle({ state: 'unreachable', reason: error.message }));
      },
    );
    // If this process was paused, the response may already be waiting. It is handled before `setImmediate` fires.
    const deadline = setInterval(() => setImmediate(overdue), options.timeoutMs);
    const overdue = () => {
      if (settled || stopped) return;
      const late: Health = { state: 'late', reason: `no answer from /readyz within ${options.timeoutMs} ms` };
      if (++timeouts < patience) return options.onResult(late);
      settle(late);
      call.destroy();
    };
    call.once('socket', (socket) => {
      if (watched.has(socket)) return;
      watched.add(socket);
      socket.once('close', hurry);
    });
    call.on('error', (error: NodeJS.ErrnoException) => {
      const fail = (reason = error.message) => settle({ state: 'unreachable', reason });
      if (settled || !isCertificateError(error)) return fail();
      explainConnection({ host: options.host, port: options.port, ...pems }).then(fail, () => fail());
    });
    call.end();
  }

  check();
  return () => {
    stopped = true;
    clearTimeout(timer);
    agent.destroy();
  };
}
