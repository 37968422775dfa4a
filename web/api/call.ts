/** Sends requests to the server that served this page. The browser adds the session's credentials. */
import { signal } from '@preact/signals';
import { takeSentAlong } from './sent-along.ts';

export interface Cause {
  readonly reason?: string;
  /** A field path, such as `spec.template.spec.containers[0].image`. */
  readonly field?: string;
  readonly message?: string;
}

/** An error response, with the server's message. */
export class Failure extends Error {
  readonly status: number;
  /** The fields that caused the error, if the server names them. */
  readonly causes: readonly Cause[];

  constructor(status: number, message: string, causes: readonly Cause[] = []) {
    super(message);
    this.status = status;
    this.causes = causes;
  }

  /**
   * Whether the request should not be retried: the status is a 4xx other than 408 (timeout) and 429 (too many
   * requests).
   */
  get isFinal(): boolean {
    return this.status >= 400 && this.status < 500 && this.status !== 408 && this.status !== 429;
  }
}

export interface CallOptions {
  readonly method?: string;
  readonly body?: unknown;
  /** The content type of the body. */
  readonly type?: string;
  readonly accept?: string;
  readonly signal?: AbortSignal;
}

/** Whether the user is unauthenticated: a request ended in a 401 that {@link recovery} could not fix. */
export const isNobody = signal(false);

/** Tries to restore the session after a 401. If `attempt` returns true, the request is retried. */
export const recovery = { attempt: async () => false };

/** Whether the last request to end failed to reach the server. An aborted request sets it to false. */
export const isCutOff = signal(false);

/**
 * Sends a request, and retries it once after a 401 if the session can be restored.
 *
 * @throws Failure for an error response, TypeError if the server is unreachable, or the signal's reason if it is
 * aborted
 */
export async function call(path: string, options: CallOptions = {}): Promise<Response> {
  const response = await ask(path, options);
  return response.status === 401 && (await recovery.attempt()) ? accept(await ask(path, options)) : accept(response);
}

async function ask(path: string, options: CallOptions): Promise<Response> {
  const { method = 'GET', body, type = 'application/json', accept = 'application/json', signal } = options;
  const response = await fetch(path, {
    method,
    headers: { accept, ...(body !== undefined && { 'content-type': type }) },
    ...(body !== undefined && { body: JSON.stringify(body) }),
    ...(signal && { signal }),
  }).catch((error: unknown) => {
    isCutOff.value = !signal?.aborted;
    throw error;
  });
  isCutOff.value = false;
  return response;
}

async function accept(response: Response): Promise<Response> {
  if (response.ok) return response;
  if (response.status === 401) isNobody.value = true;
  const { message, details } = statusIn(await response.text());
  throw new Failure(response.status, message ?? `${response.status} ${response.statusText}`, details?.causes);
}

/** @throws the same errors as {@link call} */
export async function getJson<T>(path: string, options?: CallOptions): Promise<T> {
  const sentAlong = options?.method === undefined ? takeSentAlong<T>(path) : undefined;
  return sentAlong ?? ((await call(path, options)).json() as Promise<T>);
}

interface Status {
  readonly message?: string;
  readonly details?: { readonly causes?: readonly Cause[] };
}

/** Parses a Kubernetes Status. Returns an empty object if the text is not JSON. */
function statusIn(text: string): Status {
  try {
    return Object(JSON.parse(text));
  } catch {
    return {};
  }
}
