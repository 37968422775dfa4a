/**
 * Checks relative links and anchors in Markdown, and the manual pages that source files name.
 * `--source-paths` also checks the source paths that Markdown quotes; use it after moving files.
 */
import { existsSync, globSync, readFileSync } from 'node:fs';
import { dirname, join, resolve } from 'node:path';

const sources = '{bench,docs,e2e,examples,fuzz,proto,sim,src,tools,web}/**/*.{md,ts,tsx,mjs,proto,py,yaml,service}';
const link = /\]\((?![a-z]+:)([^)\s]+)\)/g;
const sourcePath = /`((?:bench|e2e|examples|fuzz|proto|sim|src|tools|web)\/[\w./-]+)`/g;
/** Matches the path of a manual page, but not inside a URL. */
const manualPage = /(?<!\w\/?)(docs\/[\w/-]+\.md(?:#[\w-]+)?)/g;

const withoutCode = (markdown: string) => markdown.replace(/^```.*?^```/gms, '');

/**
 * Derives anchors from the headings, roughly as GitHub does. It does not number duplicate headings or keep non-ASCII
 * letters.
 */
function anchorsOf(markdown: string): string[] {
  const headings = withoutCode(markdown).match(/(?<=^#+ ).*/gm) ?? [];
  return headings.map((heading) =>
    heading
      .toLowerCase()
      .replace(/[^\w -]/g, '')
      .replaceAll(' ', '-'),
  );
}

export function brokenReferences(root: string, { sourcePaths = false } = {}): string[] {
  const files = globSync(['*.md', sources], { cwd: root, exclude: (name) => name.endsWith('node_modules') });
  return files.sort().flatMap((file) => {
    const text = readFileSync(join(root, file), 'utf8');
    const broken = (within: string, pattern: RegExp, base: string) =>
      [...within.matchAll(pattern)].flatMap(([, target = '']) => {
        const [path, anchor] = target.split('#');
        const found = path ? join(root, base, path) : join(root, file);
        const hasAnchor = () =>
          !anchor || !found.endsWith('.md') || anchorsOf(readFileSync(found, 'utf8')).includes(anchor);
        return existsSync(found) && hasAnchor() ? [] : [`${file}: ${target} does not exist`];
      });
    if (!file.endsWith('.md')) return broken(text, manualPage, '.');
    return [...broken(withoutCode(text), link, dirname(file)), ...(sourcePaths ? broken(text, sourcePath, '.') : [])];
  });
}

if (import.meta.main) {
  const sourcePaths = process.argv.includes('--source-paths');
  const problems = brokenReferences(resolve(import.meta.dirname, '..'), { sourcePaths });
  for (const problem of problems) console.error(problem);
  process.exitCode = problems.length === 0 ? 0 : 1;
}
