/**
 * The dashboard's files, which `src/cli/dashboard/build-pages.ts` makes from `web/`. They are read once, compressed already, and sent with rules that let the
 * page load and ask nothing but this server, and let nobody frame it. The styles and the script that loads the others stand in the page itself: the rules
 * name them by their hashes.
 */
import { readFileSync } from 'node:fs';
import { brotliCompressSync, constants, gunzipSync, gzipSync } from 'node:zlib';
import { ApiError } from '../../api/status.ts';
import type { Exchange } from '../http/exchange.ts';
import type { FirstView } from './first-view.ts';

export interface BuiltFile {
  readonly type: string;
  /** Both in base64. Browsers take Brotli over HTTPS only, and `kubectl proxy` speaks HTTP. */
  readonly brotli: string;
  readonly gzip: string;
}

export interface BuiltPages {
  /** By path below `/ui/`. */
  readonly files: Readonly<Record<string, BuiltFile>>;
  /** Of the page, before and after what is seen. */
  readonly head: string;
  readonly tail: string;
  /** Of what stands in the page, as content policies have them: `'sha256-…'`. */
  readonly hashes: { readonly style: string; readonly script: string };
  /** Draws the first view. */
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
    // No text becomes markup, whatever a script does.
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

/** Their names hold a hash of what they are. */
const forever = { 'cache-control': 'public, max-age=31536000, immutable' };
const assets = 'assets/';

/** Undefined if the dashboard has not been built. An npm installation builds it outside `src/`. */
export function readPages(): BuiltPages | undefined {
  // The packager replaces the first of these calls by the file's content.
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

/** `path`: below `/ui/`. All but files is the one page, which reads the rest of its address itself. @throws ApiError */
export async function sendPage(pages: BuiltPages | undefined, exchange: Exchange, path: string): Promise<void> {
  if (!pages) throw new ApiError('NotFound', 'the dashboard could not be built when this master started: see its log');
  const name = path.startsWith(assets) ? path : 'index.html';
  const file = Object.hasOwn(pages.files, name) ? pages.files[name] : undefined;
  if (!file) throw new ApiError('NotFound', `there is no /ui/${path}: reload the page`);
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

/** Here, not in a thread: that would take longer to wake up. */
const compress = { br: brotliCompressSync, gzip: gzipSync } as const;
/** Of the levels that take a few milliseconds for a page. */
const quick = { params: { [constants.BROTLI_PARAM_QUALITY]: 4 }, level: 4 };

/** The page with what is to be seen, which nobody keeps: it belongs to who is signed in. */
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

/** No text in it ends the block, or begins another one. */
export function dataBlock(value: object): string {
  const json = JSON.stringify(value).replaceAll('<', '\\u003c');
  return `<script type="application/json" id="sent-along">${json}</script>`;
}

function encodingFor(exchange: Exchange): 'br' | 'gzip' | undefined {
  const accepted = exchange.header('accept-encoding') ?? '';
  return (['br', 'gzip'] as const).find((one) => new RegExp(`\\b${one}\\b`).test(accepted));
}
