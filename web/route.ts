/**
 * The URL holds the page, its filters and its tab, so that a shared link opens the same view.
 *
 *   /ui/                                   the overview
 *   /ui/cluster                            masters and nodes
 *   /ui/list/deployments.apps?namespace=a&find=web&labels=app%3Dx&sort=-Age
 *   /ui/object/deployments.apps/a/web
 *   /ui/object/pods/a/web-1?tab=logs&find=error
 */
import { signal } from '@preact/signals';

export type Route = PlainRoute<'overview'> | PlainRoute<'cluster'> | ListRoute | ObjectRoute;

export interface PlainRoute<Page extends string> {
  readonly page: Page;
  readonly namespace: string;
}

export interface ObjectRoute {
  readonly page: 'object';
  readonly kind: string;
  readonly namespace: string;
  readonly name: string;
  /** The `id` of the open tab. If absent, the object's overview is shown. */
  readonly tab?: string;
  /** The tab's own settings. */
  readonly options?: Readonly<Record<string, string>>;
}

export interface ListRoute {
  readonly page: 'list';
  readonly kind: string;
  /** An empty string selects all namespaces. */
  readonly namespace: string;
  /** The text to search for in names and cells. */
  readonly find: string;
  /** A label selector. */
  readonly labels: string;
  /**
   * The column to sort by, with a leading `-` for descending order. An empty string selects the list's default order.
   */
  readonly sort: string;
}

const root = '/ui/';

export function parseRoute(address: string): Route {
  const { pathname, searchParams } = new URL(address, 'https://host');
  const [page, kind, ...rest] = pathname.slice(root.length).split('/').map(decode);
  const get = (name: string) => searchParams.get(name) ?? '';
  if (page === 'list' && kind) {
    return { page, kind, namespace: get('namespace'), find: get('find'), labels: get('labels'), sort: get('sort') };
  }
  const name = rest.pop();
  if (page === 'object' && kind && name) {
    const { tab, ...options } = Object.fromEntries(searchParams);
    return { page, kind, namespace: rest[0] ?? '', name, ...(tab && { tab, options }) };
  }
  return { page: page === 'cluster' ? page : 'overview', namespace: get('namespace') };
}

export function formatRoute(route: Route): string {
  if (route.page === 'object') {
    const parts = [route.kind, ...(route.namespace ? [route.namespace] : []), route.name];
    const search = route.tab ? `?${new URLSearchParams({ tab: route.tab, ...route.options })}` : '';
    return `${root}object/${parts.map(encodeURIComponent).join('/')}${search}`;
  }
  const { page, kind = '', ...query } = { kind: '', ...route };
  const given = Object.entries(query).filter(([, value]) => value !== '');
  const search = given.length > 0 ? `?${new URLSearchParams(given)}` : '';
  const place = page === 'list' ? `list/${encodeURIComponent(kind)}` : page === 'cluster' ? page : '';
  return `${root}${place}${search}`;
}

/** A list without filters. */
export function listOf(kind: string, namespace: string): ListRoute {
  return { page: 'list', kind, namespace, find: '', labels: '', sort: '' };
}

function decode(part: string): string {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

export const route = signal<Route>({ page: 'overview', namespace: '' });

/** Navigates to a route. With `replace`, as for a change of filters, no history entry is added. */
export function go(next: Route, replace = false): void {
  const address = formatRoute(next);
  if (replace) history.replaceState(null, '', address);
  else history.pushState(null, '', address);
  route.value = next;
}

/**
 * Handles plain clicks on internal links without a page load. Modified clicks keep the browser's behavior, such as
 * opening a new tab.
 */
export function followLinks(): void {
  const read = () => {
    route.value = parseRoute(location.href);
  };
  read();
  addEventListener('popstate', read);
  addEventListener('click', (event) => {
    const link = (event.target as Element).closest?.('a');
    const isPlain = event.button === 0 && !event.ctrlKey && !event.metaKey && !event.shiftKey && !event.altKey;
    if (!link?.href.startsWith(location.origin + root) || !isPlain || link.target || event.defaultPrevented) return;
    event.preventDefault();
    go(parseRoute(link.href));
    scrollTo(0, 0);
  });
}
