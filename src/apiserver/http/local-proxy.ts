/**
 * Recognizes requests that come through `kubectl proxy`. Behind that proxy, the dashboard and the web pages that pods
 * serve share an origin in which every request has kubectl's permissions. The pods' pages are not sandboxed there, so
 * the dashboard's session cookie must be ignored: a browser sends it to every port of the same host.
 */
import type { HttpRequest } from '../streaming-types.ts';
import { certificateOf } from './caller-certificate.ts';

const lastHopIsLoopback = /(^|,)\s*(127(\.\d+){3}|::1)$/;

/**
 * Requires both a loopback address in `X-Forwarded-For` and credentials, which `kubectl proxy` adds. A browser that
 * opens a page sends no such address. Cross-origin script requests are excluded, because they can set both headers if
 * the pod's CORS response allows it.
 */
export function isFromLocalProxy(request: HttpRequest): boolean {
  const { 'x-forwarded-for': addresses, authorization = '' } = request.headers;
  const { 'sec-fetch-mode': mode, 'sec-fetch-site': site } = request.headers;
  if (mode === 'cors' && site !== 'same-origin') return false;
  if (addresses === undefined || !lastHopIsLoopback.test(String(addresses))) return false;
  return /^bearer /i.test(authorization) || certificateOf(request) !== undefined;
}
