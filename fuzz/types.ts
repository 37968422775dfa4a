/**
 * The types of fuzzed requests and their responses. A request is plain data, so it can be saved in the corpus and
 * replayed.
 */

/** The client certificate to use. With `none`, the request is anonymous unless its headers carry a token. */
export type Identity = 'admin' | 'eve' | 'node1' | 'none';

export interface HttpCase {
  readonly kind: 'http';
  readonly as: Identity;
  /** 1 for HTTP/1.1, 2 for HTTP/2. */
  readonly version: 1 | 2;
  readonly method: string;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
  /** Text, or Base64-encoded bytes with the prefix `base64:`. */
  readonly body?: string;
}

/** Raw bytes to send on a TLS connection. */
export interface RawCase {
  readonly kind: 'raw';
  readonly as: Identity;
  /** The protocol to negotiate with ALPN. */
  readonly protocol: 'http/1.1' | 'h2';
  /** Base64-encoded chunks, sent in order. */
  readonly chunks: readonly string[];
}

export type FuzzCase = HttpCase | RawCase;

export interface Answer {
  /** The HTTP status code, or 0 if no response arrived. It is always 0 for a raw case, whose response is not parsed. */
  readonly status: number;
  readonly contentType: string;
  readonly body: Buffer;
  readonly ms: number;
}

/** The server under test. */
export interface Target {
  send(request: FuzzCase): Promise<Answer>;
  /** Returns a fingerprint of the whole state. Absent if the target has other writers. */
  stateMark?(): string;
  /** Does the controllers' work for earlier writes. Absent if the target runs real controllers. */
  settle?(): Promise<void>;
  /** Returns the errors that the server has logged since the previous call. */
  loggedErrors(): string[];
  close(): Promise<void>;
}

/** One file in `corpus/`: requests to send in order to an empty API. No response may violate an invariant. */
export interface CorpusEntry {
  /** The bug that this entry reproduces. */
  readonly about: string;
  /** `status` is the expected status code. If it is absent, any valid response passes. */
  readonly requests: readonly (FuzzCase & { readonly status?: number })[];
}

export function bodyBytes(body: string): Buffer {
  return body.startsWith('base64:') ? Buffer.from(body.slice(7), 'base64') : Buffer.from(body);
}

export function bodyText(bytes: Buffer): string {
  return `base64:${bytes.toString('base64')}`;
}
