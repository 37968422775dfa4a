/**
 * Converts network errors, and other unexpected errors of a send, to OutputErrors. They are marked as temporary, so the
 * batch is retried.
 */
import { OutputError } from './output.ts';

const known: Readonly<Record<string, string>> = {
  ECONNREFUSED: 'the connection was refused',
  ECONNRESET: 'the connection was closed unexpectedly',
  EPIPE: 'the connection was closed unexpectedly',
  ETIMEDOUT: 'the connection timed out',
  ENOTFOUND: 'the host name was not found',
  EAI_AGAIN: 'the DNS lookup failed temporarily',
  EHOSTUNREACH: 'the host is unreachable',
  ENETUNREACH: 'the network is unreachable',
  ERR_IP_BLOCKED:
    'a LogPipeline outside kube-system may not send to a loopback, link-local, multicast, broadcast, unspecified or cloud metadata address',
};

export function unreachable(receiver: string, error: unknown, again?: readonly number[]): OutputError {
  if (error instanceof OutputError) return error;
  const { code, message } = innermost(error as Error & { code?: string });
  const details = { isTemporary: true, cause: error, ...(again && { again }) };
  if (code === undefined) return new OutputError(`${receiver}: ${message}`, details);
  const reason = known[code];
  if (reason !== undefined) return new OutputError(`${receiver}: ${reason}`, details);
  // Pass the message as `reply`, which can be hidden, because TLS and HTTP errors may quote the peer, such as the names
  // in its certificate.
  return new OutputError(`${receiver}: ${code}`, { ...details, reply: message });
}

/** Unwraps the AggregateError that results when all addresses of a name fail. */
function innermost(error: Error & { code?: string }): Error & { code?: string } {
  return error instanceof AggregateError && error.errors[0] instanceof Error ? innermost(error.errors[0]) : error;
}
