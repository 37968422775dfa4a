/** The invariants that every response must satisfy. The checks have no side effects. */
import type { Answer, FuzzCase } from './types.ts';

/** No normal request takes this long, even on a busy machine. Exceeding it indicates a hang or a runaway expression. */
const maxRequestMs = 15_000;

/**
 * Messages of server errors that are not violations, because Kubernetes also fails in these cases: a failed call to an
 * admission webhook, conversion webhook, aggregated server or node, or no Service IP to allocate.
 */
const failuresOfOthers = [
  /failed calling webhook/,
  /conversion webhook for/,
  /error dialing backend/,
  /error trying to reach service/,
  /failed to allocate a serviceIP/,
];
const serviceUnavailable = 503;
const gatewayTimeout = 504;
const badGateway = 502;
const notImplemented = 501;

/** Describes the invariant that the response violates, or returns undefined. */
export function judge(request: FuzzCase, answer: Answer): string | undefined {
  if (answer.ms > maxRequestMs) return `took ${Math.round(answer.ms)} ms`;
  if (request.kind === 'raw') return judgeRaw(answer);
  const text = answer.body.toString();
  if (answer.status === 0) return 'the connection ended without an answer';
  if (answer.status >= 500 && !isDefined(answer.status, text)) return `${answer.status}: ${text.slice(0, 500)}`;
  if (answer.status < 400 || request.method === 'HEAD' || !answer.contentType.startsWith('application/json')) return;
  return judgeStatus(answer.status, text);
}

function isDefined(status: number, text: string): boolean {
  if ([serviceUnavailable, gatewayTimeout, badGateway, notImplemented].includes(status)) return true;
  return failuresOfOthers.some((known) => known.test(text));
}

/**
 * Checks the bytes received on a raw connection. Status 500 or 505 is a violation unless `isDefined` allows it. Any
 * number of responses, including none, is accepted.
 */
function judgeRaw(answer: Answer): string | undefined {
  const head = answer.body.toString('latin1');
  const match = /HTTP\/1\.1 (500|505)[^\r]*/.exec(head);
  if (!match || isDefined(Number(match[1]), head)) return undefined;
  return `${match[0]}: ${head.slice(0, 500)}`;
}

function judgeStatus(code: number, text: string): string | undefined {
  let status: { kind?: unknown; status?: unknown; code?: unknown; message?: unknown };
  try {
    status = JSON.parse(text);
  } catch {
    return `${code} with a body that is no JSON: ${text.slice(0, 200)}`;
  }
  if (status?.kind !== 'Status' || status.status !== 'Failure')
    return `${code} without a Status: ${text.slice(0, 200)}`;
  if (status.code !== code) return `${code} with a Status of code ${status.code}`;
  if (typeof status.message !== 'string' || status.message === '') return `${code} without a message`;
  return undefined;
}

/**
 * Whether the request was rejected and so must have left the state unchanged. Raw cases are exempt. So is DELETE,
 * because deleting a collection can fail partway.
 */
export function mustNotChange(request: FuzzCase, answer: Answer): boolean {
  if (request.kind !== 'http' || answer.status < 400) return false;
  return request.method !== 'DELETE';
}
