/** Interprets a block of request headers and checks that it is well-formed (RFC 9113, sections 8.2 and 8.3). */
import type { RequestHead } from './call.ts';
import type { Header } from './hpack.ts';
import { parseTimeoutMs } from './status.ts';

export interface HeaderBlock extends RequestHead {
  /** Where the block may appear; undefined if it is malformed. */
  readonly validAs: 'request' | 'trailers' | undefined;
  readonly contentLength: number | undefined;
}

const requiredPseudoHeaders = [':method', ':scheme', ':path'];
const pseudoHeaders = new Set([...requiredPseudoHeaders, ':authority']);
const connectionHeaders = new Set(['connection', 'keep-alive', 'proxy-connection', 'transfer-encoding', 'upgrade']);

export function interpretHeaders(headers: readonly Header[]): HeaderBlock {
  let path = '';
  let method = '';
  let contentType = '';
  let timeoutMs: number | undefined;
  let contentLength: number | undefined;
  for (const [name, value] of headers) {
    if (name === ':path') path = value;
    else if (name === ':method') method = value;
    else if (name === 'content-type') contentType = value;
    else if (name === 'content-length') contentLength = Number(value);
    else if (name === 'grpc-timeout') timeoutMs = parseTimeoutMs(value);
  }
  const isGrpc = /^application\/grpc(?:$|[;+])/.test(contentType);
  return { method, path, timeoutMs, isGrpc, headers, contentLength, validAs: validAs(headers) };
}

function validAs(headers: readonly Header[]): HeaderBlock['validAs'] {
  const pseudo: string[] = [];
  for (const [position, [name, value]] of headers.entries()) {
    if (/[\0\r\n]/.test(value)) return undefined;
    if (pseudoHeaders.has(name)) {
      // A pseudo-header may appear at most once, and only before all other fields. Only `:authority` may be empty.
      if (position !== pseudo.length || pseudo.includes(name) || (value === '' && name !== ':authority'))
        return undefined;
      pseudo.push(name);
    } else if (!isValidField(name, value)) return undefined;
  }
  if (pseudo.length === 0) return 'trailers';
  return requiredPseudoHeaders.every((name) => pseudo.includes(name)) ? 'request' : undefined;
}

function isValidField(name: string, value: string): boolean {
  if (name === 'te') return value === 'trailers';
  if (name === 'content-length') return /^\d+$/.test(value);
  // A name may contain only visible ASCII characters, except the colon and capital letters.
  return /^[!-9;-@[-~]+$/.test(name) && !connectionHeaders.has(name);
}
