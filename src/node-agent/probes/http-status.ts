/**
 * A minimal HTTP/1.1 client that reads the status of one response and closes the connection. That is all a probe needs,
 * and `node:http` takes twice the CPU time, which matters with a hundred pods on a node.
 */
import { connect, isIPv6 } from 'node:net';
import { validateHeaderName, validateHeaderValue } from '../../lib/http/node-http.ts';

export interface HttpQuestion {
  readonly host: string;
  readonly port: number;
  readonly path: string;
  readonly headers: Readonly<Record<string, string>>;
}

export interface HttpAnswer {
  readonly status: number;
  /** The `Location` header, set only for a redirect. */
  readonly location?: string | undefined;
  /**
   * Set only for a redirect over plain HTTP: the part of the body that arrived with the headers. A probe does not wait
   * for more.
   */
  readonly body?: string | undefined;
}

/** The most that is read while waiting for a status line, or for the headers of a 1xx response or a redirect. */
const MAX_HEAD_CHARS = 16 * 1024;
const NOT_IN_PATHS = /[^\x21-\xff]/;

export function isRedirect(status: number): boolean {
  return [301, 302, 303, 307, 308].includes(status);
}

/** Returns only the response's status code. Keeps an export of an earlier release working; probes use `httpAnswer`. */
export async function httpStatus(question: HttpQuestion, timeoutMs: number): Promise<number> {
  return (await httpAnswer(question, timeoutMs)).status;
}

/**
 * Sends one GET request and returns the status, with the location and the start of the body for a redirect.
 * @throws Error when the request is invalid, the connection fails, or the response times out or is not HTTP
 */
export async function httpAnswer(question: HttpQuestion, timeoutMs: number): Promise<HttpAnswer> {
  const { host, port } = question;
  const head = headOf(question);
  return new Promise((resolve, reject) => {
    let answer = '';
    const socket = connect({ host, port });
    const timer = setTimeout(() => end(new Error('context deadline exceeded')), timeoutMs);
    const end = (outcome: HttpAnswer | Error) => {
      clearTimeout(timer);
      socket.destroy();
      if (outcome instanceof Error) reject(outcome);
      else resolve(outcome);
    };
    socket.on('connect', () => socket.write(head, 'latin1'));
    socket.on('data', (chunk) => {
      answer += chunk.toString('latin1');
      const parsed = parseAnswer(answer);
      if (parsed) end(parsed.status === 0 ? new Error('malformed HTTP response') : parsed);
      else if (answer.length > MAX_HEAD_CHARS) end(new Error('malformed HTTP response'));
    });
    socket.on('error', end);
    socket.on('end', () => end(new Error('EOF')));
  });
}

/** Builds the request line and headers, and rejects characters that would allow header injection. */
function headOf({ host, port, path, headers }: HttpQuestion): string {
  if (NOT_IN_PATHS.test(path)) throw new Error(`invalid character in path ${JSON.stringify(path)}`);
  const all = { host: `${isIPv6(host) ? `[${host}]` : host}:${port}`, ...headers };
  const lines = Object.entries(all).map(([name, value]) => {
    validateHeaderName(name);
    validateHeaderValue(name, value);
    return `${name}: ${value}\r\n`;
  });
  return `GET ${path} HTTP/1.1\r\n${lines.join('')}\r\n`;
}

/**
 * Returns undefined if more data is needed, and status 0 if the response is not HTTP. Interim responses (1xx) are
 * skipped.
 */
function parseAnswer(answer: string): HttpAnswer | undefined {
  for (let from = 0; ; ) {
    const lineEnd = answer.indexOf('\n', from);
    if (lineEnd === -1) return undefined;
    const status = Number(/^HTTP\/\d\.\d (\d{3})\b/.exec(answer.slice(from, lineEnd))?.[1] ?? 0);
    if ((status < 100 || status > 199) && !isRedirect(status)) return { status };
    const headEnd = /\n\r?\n/.exec(answer.slice(from));
    if (!headEnd) return undefined;
    const head = answer.slice(from, from + headEnd.index);
    from += headEnd.index + headEnd[0].length;
    if (isRedirect(status))
      return { status, location: /^location:(.*)/im.exec(head)?.[1]?.trim(), body: answer.slice(from) };
  }
}
