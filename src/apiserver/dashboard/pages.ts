/**
 * Serves the dashboard's files, which `src/cli/dashboard/build-pages.ts` builds from `web/`. They are read once,
 * already compressed. The Content Security Policy lets the page contact only this server and forbids framing. The
 * styles and the loader script are inline, and the policy allows them by their hashes.
 */
import { readFileSync } from 'node:fs';
import { brotliCompressSync, constants, gunzipSync, gzipSync } from 'node:zlib';
import { ApiError } from '../../api/status.ts';
import type { Exchange } from '../http/exchange.ts';
import type { FirstView } from './first-view.ts';

export interface BuiltFile {
  readonly type: string;
  /**
   * The compressed content. Both forms are in base64. Gzip is needed because browsers accept Brotli only over HTTPS,
   * and `kubectl proxy` uses HTTP.
   */
  readonly brotli: string;
  readonly gzip: string;
}

export interface BuiltPages {
  /** Keyed by the path under `/ui/`. */
  readonly files: Readonly<Record<string, BuiltFile>>;
  /** The page's markup before and after the pre-rendered view. */
  readonly head: string;
  readonly tail: string;
  /** The hashes of the inline style and script, in Content Security Policy form: `'sha256-…'`. */
  readonly hashes: { readonly style: string; readonly script: string };
  /** The script that renders the first view. */
  readonly firstView: string;
  /** Identifies the sources of this build. */
  readonly sourceHash?: string;
}

const policyOf = ({ hashes: { style, script } }: BuiltPages) =>
  [
    "default-src 'none'",
    `script-src 'self' ${script}`,
    `style-src 'self' ${style}`,
    "img-src 'self' data:",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    // Trusted Types prevent any script from turning a string into markup.
    "require-trusted-types-for 'script'",
    "trusted-types 'none'",
  ].join('; ');

const securityHeaders = {
  'x-frame-options': 'DENY',
  'x-content-type-options': 'nosniff',
  'referrer-policy': 'no-referrer',
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
} as const;

/** Assets can be cached forever, because their names contain a content hash. */
const forever = { 'cache-control': 'public, max-age=31536000, immutable' };
const assets = 'assets/';

/** Undefined if the dashboard has not been built. An npm installation builds it outside `src/`. */
export function readPages(): BuiltPages | undefined {
  // The packager replaces the first `readFileSync` call below with the file's content.
  const text =
    ifPresent(() => readFileSync(new URL('./pages.json', import.meta.url), 'utf8')) ??
    ifPresent(() => readFileSync(new URL('../../../dashboard.json', import.meta.url), 'utf8'));
  return text === undefined ? undefined : JSON.parse(text);
}

function ifPresent(read: () => string): string | undefined {
  try {
    return read();
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return undefined;
    throw error;
  }
}

/**
 * `path` is relative to `/ui/`. Every path outside `assets/` gets the page, which does its own routing.
 *
 * @throws ApiError
 */
export async function sendPage(pages: BuiltPages | undefined, exchange: Exchange, path: string): Promise<void> {
  if (!pages)
    throw new ApiError('NotFound', "the dashboard could not be built when this master started: see the master's log");
  const name = path.startsWith(assets) ? path : 'index.html';
  const file = Object.hasOwn(pages.files, name) ? pages.files[name] : undefined;
  if (!file) throw new ApiError('NotFound', `/ui/${path} was not found: reload the page`);
  const encoding = encodingFor(exchange);
  const bytes = Buffer.from(encoding === 'br' ? file.brotli : file.gzip, 'base64');
  await exchange.send(200, file.type, encoding ? bytes : gunzipSync(bytes), {
    ...securityHeaders,
    'content-security-policy': policyOf(pages),
    ...(name === path && forever),
    ...(encoding && { 'content-encoding': encoding }),
    vary: 'accept-encoding',
  });
}

/** Compresses synchronously, because waking a worker thread would take longer. */
const compress = { br: brotliCompressSync, gzip: gzipSync } as const;
/** Compression levels that take a few milliseconds for a page. */
const quick = { params: { [constants.BROTLI_PARAM_QUALITY]: 4 }, level: 4 };

/** Sends the page with the pre-rendered view. It must not be cached, because it holds the user's data. */
export async function sendFirstView(pages: BuiltPages, exchange: Exchange, view: FirstView): Promise<void> {
  const text = Buffer.from(`${pages.head}${view.markup}${dataBlock(view.answers)}${pages.tail}`);
  const encoding = encodingFor(exchange);
  await exchange.send(200, 'text/html; charset=utf-8', encoding ? compress[encoding](text, quick) : text, {
    ...securityHeaders,
    'content-security-policy': policyOf(pages),
    'cache-control': 'no-store',
    ...(encoding && { 'content-encoding': encoding }),
    vary: 'accept-encoding',
  });
}

/** Escapes `<`, so that the data cannot close the script element or open another. */
export function dataBlock(value: object): string {
  const json = JSON.stringify(value).replaceAll('<', '\\u003c');
  return `<script type="application/json" id="sent-along">${json}</script>`;
}

function encodingFor(exchange: Exchange): 'br' | 'gzip' | undefined {
  const accepted = exchange.header('accept-encoding') ?? '';
  return (['br', 'gzip'] as const).find((one) => new RegExp(`\\b${one}\\b`).test(accepted));
}
