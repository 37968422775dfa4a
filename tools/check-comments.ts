/** Biome does not wrap comments, so this check keeps comment lines within the formatter's line width. */
import { execFileSync } from 'node:child_process';
import { existsSync, readFileSync } from 'node:fs';
import { join, resolve } from 'node:path';

const maxColumns = 120;
const generatedPath = /^src\/(gen|api\/generated)\/|(^|\/)testdata\//;
const generatedHeader = /^(\/\/|\/\*+) *(@generated|(Code )?[Gg]enerated (by|from)\b)/;
/** Directives cannot be wrapped, because tools recognize them only on a single line. */
const directive = /^(biome-ignore|@ts-(expect-error|ignore)\b|<reference )/;

/** Returns the numbers, counted from 1, of the lines that hold only a comment and should be wrapped. */
export function overlongCommentLines(source: string): number[] {
  if (generatedHeader.test(source)) return [];
  const numbers: number[] = [];
  let inBlock = false;
  for (const [index, line] of source.split('\n').entries()) {
    const text = line.trimStart();
    const isBlock: boolean = inBlock || /^\{?\/\*/.test(text);
    inBlock = isBlock && !text.includes('*/');
    if (line.length <= maxColumns || !(isBlock || text.startsWith('//'))) continue;
    if ([...line].length > maxColumns && isBreakable(text)) numbers.push(index + 1);
  }
  return numbers;
}

/** Whether the comment can be wrapped. A directive or a single word, such as a long URL, cannot. */
function isBreakable(comment: string): boolean {
  const content = comment.replace(/^(\/\/+|\{?\/\*+|\*)\s*/, '').replace(/\s*\*\/\}?$/, '');
  return !directive.test(content) && /\s/.test(content);
}

/**
 * Runs the check and returns the exit code. `paths` limits it to these files or directories, relative to the
 * repository.
 */
function main(paths: readonly string[]): number {
  const root = resolve(import.meta.dirname, '..');
  const listing = ['ls-files', '-z', '--cached', '--others', '--exclude-standard', '--', ...paths];
  const violations = execFileSync('git', listing, { cwd: root, encoding: 'utf8', maxBuffer: 2 ** 26 })
    .split('\0')
    .filter((file) => /\.tsx?$/.test(file) && !generatedPath.test(file) && existsSync(join(root, file)))
    .flatMap((file) => overlongCommentLines(readFileSync(join(root, file), 'utf8')).map((line) => `${file}:${line}`));
  for (const place of violations) console.error(`${place}: wrap this comment at ${maxColumns} columns`);
  console.log(`comments: ${violations.length} violations`);
  return violations.length === 0 ? 0 : 1;
}

if (import.meta.main) process.exitCode = main(process.argv.slice(2));
