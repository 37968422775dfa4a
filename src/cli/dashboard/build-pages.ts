/**
 * Builds the dashboard from `web/`: scripts, one style sheet and the page that loads them, compressed, in one file that
 * masters read when they start (src/apiserver/dashboard/pages.ts). Built packages include that file.
 */
import { createHash } from 'node:crypto';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { brotliCompressSync, constants, gzipSync } from 'node:zlib';
import type { BuiltFile, BuiltPages } from '../../apiserver/dashboard/pages.ts';
import { writeAtomically } from '../../pki/pki-directory.ts';
import { builtFile, sourceHash, sourceRoot } from './page-sources.ts';

export { ensurePages } from './ensure-pages.ts';

const web = join(sourceRoot(), 'web');
/** The compiler options are repeated here, because the bundler ignores tsconfig.json for files below node_modules. */
const compilation = {
  tsconfig: false,
  transform: { target: 'es2023', jsx: { runtime: 'automatic', importSource: 'preact' } },
} as const;

/** Builds the dashboard and writes it to `builtFile`. @throws Error if the build fails */
export async function buildPages(): Promise<void> {
  const inputs = sourceHash();
  const files: Record<string, BuiltFile> = {};
  const [scripts, firstView] = await Promise.all([bundleScripts(), bundleFirstView()]);
  for (const { fileName, code } of scripts) files[fileName] = compress('text/javascript; charset=utf-8', code);
  const main = scripts.find(({ isEntry }) => isEntry)!;
  const { body, ...page } = readPage([...main.imports, main.fileName].map((name) => `/ui/${name}`));
  files['index.html'] = compress('text/html; charset=utf-8', page.head + body + page.tail);
  const built: BuiltPages = { files, ...page, firstView, sourceHash: inputs };
  writeAtomically(builtFile, JSON.stringify(built), 0o644);
}

/**
 * Returns `index.html` with the styles and script names filled in, and the CSP hashes of its inline style and script.
 */
function readPage(scripts: readonly string[]) {
  const page = readFileSync(join(web, 'index.html'), 'utf8')
    .replace('<style></style>', () => `<style>${styleSheet()}</style>`)
    .replace('scripts = []', `scripts = ${JSON.stringify(scripts)}`)
    .replace(/\n\s+/g, '\n');
  const hashOf = (element: string) => {
    const [, text] = new RegExp(`<${element}>(.*?)</${element}>`, 's').exec(page)!;
    return `'sha256-${createHash('sha256').update(text!).digest('base64')}'`;
  };
  const begin = page.indexOf('<body>') + '<body>'.length;
  const end = page.indexOf('<script>');
  // A page without a server-rendered first view loads its scripts at once. Its inline script then finds them loaded.
  const elements = scripts.map((name) => `<script type="module" src="${name}"></script>`).join('');
  const hashes = { style: hashOf('style'), script: hashOf('script') };
  return { head: page.slice(0, begin), body: elements + page.slice(begin, end), tail: page.slice(end), hashes };
}

async function bundleScripts() {
  const { rolldown } = await import('rolldown');
  const bundle = await rolldown({
    input: join(web, 'main.tsx'),
    platform: 'browser',
    ...compilation,
    moduleTypes: { '.css': 'text' },
    logLevel: 'silent',
  });
  const { output } = await bundle.generate({
    format: 'esm',
    minify: true,
    entryFileNames: 'assets/[name]-[hash].js',
    chunkFileNames: 'assets/[name]-[hash].js',
    // Bundles everything that the first page needs into one chunk, rather than one per set of importers.
    codeSplitting: { groups: [{ name: 'first', tags: ['$initial'] }] },
  });
  await bundle.close();
  return output.filter((file) => file.type === 'chunk');
}

const dynamicImport = /\bimport\((["'`])[^"'`]*\1\)/g;

/** Bundles the script with which masters render the first view. Its dynamic imports never resolve. */
async function bundleFirstView(): Promise<string> {
  const { rolldown } = await import('rolldown');
  const hooks = join(web, 'first-view/hooks.ts');
  const bundle = await rolldown({
    input: join(web, 'first-view/draw.tsx'),
    platform: 'neutral',
    ...compilation,
    plugins: [
      {
        name: 'drawn-once',
        resolveId: (source, importer) => (source === 'preact/hooks' && importer !== hooks ? hooks : null),
        resolveDynamicImport: (source) => ({ id: String(source), external: true }),
      },
    ],
    logLevel: 'silent',
  });
  const { output } = await bundle.generate({ format: 'iife', name: 'firstView', minify: true });
  await bundle.close();
  return output[0].code.replace(dynamicImport, 'new Promise(()=>{})');
}

/**
 * Joins the style sheets in name order, without comments or indentation. Compression makes further minifying
 * unnecessary.
 */
function styleSheet(): string {
  const files = globSync('styles/*.css', { cwd: web }).sort();
  const text = files.map((file) => readFileSync(join(web, file), 'utf8')).join('');
  return text.replace(/\/\*[\s\S]*?\*\//g, '').replace(/\s*\n\s*/g, '\n');
}

function compress(type: string, text: string): BuiltFile {
  const bytes = Buffer.from(text);
  const brotli = brotliCompressSync(bytes, { params: { [constants.BROTLI_PARAM_QUALITY]: 11 } });
  return { type, brotli: brotli.toString('base64'), gzip: gzipSync(bytes, { level: 9 }).toString('base64') };
}
