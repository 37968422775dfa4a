/** Sends the request of an HTTP probe or hook. Like kubelet, it follows redirects that stay on the same host. */
import { request as httpsRequest } from 'node:https';
import { isIPv6 } from 'node:net';
import { type HttpAnswer, type HttpQuestion, httpAnswer, isRedirect } from './http-status.ts';

const maxRequests = 10;

/** Returns the last response. `timeoutMs` covers all requests. @throws Error that names the failed URL */
export async function probeHttp(first: HttpQuestion, isHttps: boolean, timeoutMs: number): Promise<HttpAnswer> {
  const deadlineMs = performance.now() + timeoutMs;
  let [question, scheme] = [first, isHttps ? 'https:' : 'http:'];
  for (let requests = 1; ; requests++) {
    const { host, port, path } = question;
    const url = `${scheme}//${isIPv6(host) ? `[${host}]` : host}:${port}${path}`;
    try {
      const leftMs = Math.max(1, Math.ceil(deadlineMs - performance.now()));
      const answer = await (scheme === 'https:' ? httpsAnswer : httpAnswer)(question, leftMs);
      const { location } = answer;
      if (!location) return answer;
      const next = new URL(location, url);
      if (next.hostname !== new URL(url).hostname) return answer;
      if (requests === maxRequests) throw new Error(`stopped after ${maxRequests} redirects`);
      question = redirected(question, next, URL.canParse(location));
      scheme = next.protocol;
    } catch (error) {
      throw new Error(`Get "${url}": ${(error as Error).message}`, { cause: error });
    }
  }
}

/** Returns the request that follows a redirect. A custom Host header is kept only for a relative redirect. */
function redirected(question: HttpQuestion, to: URL, isAbsolute: boolean): HttpQuestion {
  const defaultPort = { 'http:': 80, 'https:': 443 }[to.protocol];
  if (defaultPort === undefined)
    throw new Error(`the server redirected to a URL with the unsupported scheme "${to.protocol}"`);
  const { host: _, ...withoutHost } = question.headers;
  return {
    host: question.host,
    port: Number(to.port || defaultPort),
    path: `${to.pathname}${to.search}`,
    headers: isAbsolute ? withoutHost : question.headers,
  };
}

function httpsAnswer(question: HttpQuestion, timeoutMs: number): Promise<HttpAnswer> {
  // A probe checks only that the server responds, so its certificate is not verified.
  const options = { rejectUnauthorized: false, agent: false as const, signal: AbortSignal.timeout(timeoutMs) };
  return new Promise((resolve, reject) => {
    const request = httpsRequest({ ...question, ...options }, (response) => {
      const status = response.statusCode ?? 0;
      resolve({ status, location: isRedirect(status) ? response.headers.location : undefined });
      response.destroy();
    });
    request.on('error', (error) => {
      const isLate = error.name === 'AbortError' || error.name === 'TimeoutError';
      reject(isLate ? new Error('context deadline exceeded') : error);
    });
    request.end();
  });
}
