/**
 * Responses from pods, Services, nodes and aggregated API servers reach the browser from the dashboard's origin. These
 * rules keep the responses from acting as that origin, and hide the dashboard's cookies from those servers.
 */
import type { IncomingHttpHeaders } from 'node:http';
import { isFromLocalProxy } from '../http/local-proxy.ts';
import type { HttpRequest } from '../streaming-types.ts';

/** Without `allow-same-origin`, a page gets a unique origin: no cookies, storage or service workers. */
export const sandboxPolicy = 'sandbox allow-scripts allow-forms allow-popups allow-modals allow-downloads';

/** Response headers that are removed because they would apply to the whole origin. */
const originWide = [
  'alt-svc',
  'clear-site-data',
  'nel',
  'report-to',
  'service-worker-allowed',
  'strict-transport-security',
];
/**
 * Matches the dashboard cookies of any cluster, because a browser sends the same cookies to all clusters on one host.
 */
const dashboardCookie = /__Host-trimast-/i;

export function confinedHeaders(request: HttpRequest, given: IncomingHttpHeaders): IncomingHttpHeaders {
  const headers = { ...given };
  for (const name of originWide) delete headers[name];
  const cookies = given['set-cookie']?.filter((cookie) => !dashboardCookie.test(cookie)) ?? [];
  if (cookies.length > 0) headers['set-cookie'] = cookies;
  else delete headers['set-cookie'];
  if (isFromLocalProxy(request)) {
    // No cache may reuse this response for a direct request.
    return { ...headers, vary: appended(headers.vary, 'x-forwarded-for') };
  }
  const { 'sec-fetch-site': site, 'sec-fetch-dest': destination, origin } = request.headers;
  // Drops `Set-Cookie` for browsers. Such cookies could displace the dashboard's session cookie, or make every request
  // too large.
  if (site !== undefined || origin !== undefined) delete headers['set-cookie'];
  // Drops redirects for same-origin fetches. Only the dashboard makes such fetches, and it would repeat its request,
  // with its session, at the new address.
  if (site === 'same-origin' && destination === 'empty') delete headers.location;
  // Appends the sandbox to the upstream's own policy. A browser enforces every policy in the list.
  return { ...headers, 'content-security-policy': appended(headers['content-security-policy'], sandboxPolicy) };
}

/** Filters the value of a `Cookie` header. The result is empty if no cookie remains. */
export function withoutDashboardCookies(cookies: string): string {
  return cookies
    .split(/; */)
    .filter((cookie) => !dashboardCookie.test(cookie))
    .join('; ');
}

function appended(list: string | string[] | undefined, item: string): string {
  return [list ?? [], item].flat().join(', ');
}
