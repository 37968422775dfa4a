/**
 * Recognizes requests that come through `kubectl proxy`. Behind it, the dashboard and the pages of pods share an origin
 * in which every request has kubectl's permissions. Those pages are not sandboxed, so the session cookie must be
 * ignored: a browser sends it to every port of the same host.
 */
import type { HttpRequest } from '../streaming-types.ts';
import { certificateOf } from './caller-certificate.ts';

const lastHopIsLoopback = /(^|,)\s*(127(\.\d+){3}|::1)$/;

/**
 * The proxy adds both the browser's address and its own credentials. A browser that opens a page adds no address. A
 * script of another origin can add both, if the pod allows it in a CORS response.
 */
export function isFromLocalProxy(request: HttpRequest): boolean {
  const { 'x-forwarded-for': addresses, authorization = '' } = request.headers;
  const { 'sec-fetch-mode': mode, 'sec-fetch-site': site } = request.headers;
  if (mode === 'cors' && site !== 'same-origin') return false;
  if (addresses === undefined || !lastHopIsLoopback.test(String(addresses))) return false;
  return /^bearer /i.test(authorization) || certificateOf(request) !== undefined;
}
