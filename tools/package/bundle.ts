/**
 * Bundles the program as plain JavaScript, because Node.js does not strip types below `node_modules`. Modules find data
 * files through `import.meta.url`, so each data file has the same relative path in the output as in the repository.
 *
 *   main.mjs             the CLI, with chunks that its commands load
 *   member-main.mjs      the members that `up` starts
 *   master.mjs, …        one self-contained file per long-running program, worker thread or child process
 *   src/…                data files
 *
 * The code of a long-running program is a single file, with most of its JSON inlined, and is fully loaded at startup.
 * The package can therefore be replaced while the program runs.
 */
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { type OutputChunk, rolldown } from 'rolldown';
import { buildPages } from '../../src/cli/dashboard/build-pages.ts';
import { leftOut, narrow } from '../../src/cli/host/member-program.ts';
import { checkoutCommit } from '../../src/lib/process/checkout-commit.ts';
import { collectLicenses } from './licenses.ts';
import { must } from './run.ts';

export const repository = resolve(import.meta.dirname, '../..');
const entries = ['src/cli/main.ts', 'src/cli/member-main.ts'];
/** Files that are read at run time. */
const data = ['src/api/generated/descriptions.json', 'src/chaos/shims/*.c'];

/**
 * Writes the bundled program into `folder`, replacing its contents. `version` overrides the version in the repository's
 * package.json.
 */
export async function bundleProgram(folder: string, version?: string): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  // Build the dashboard first, because the bundle inlines its JSON file.
  await buildPages();
  const modules: string[] = [];
  const whole = new Set<string>();
  const write = (chunks: readonly OutputChunk[]) => {
    for (const chunk of chunks) {
      writeFileSync(join(folder, chunk.fileName), narrow(chunk.code));
      modules.push(...chunk.moduleIds);
    }
  };
  write(await bundle(entries, whole));
  // The set grows during the loop when a bundle references further entry points.
  for (const file of whole) write(await bundle([file], whole));
  for (const file of globSync(data, { cwd: repository })) cpSync(join(repository, file), join(folder, file));
  const { name, version: own, license } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
  const about = { name, version: version ?? own, commit: await sourceCommit(), license, type: 'module' };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(about)}\n`);
  writeFileSync(join(folder, 'LICENSES.txt'), collectLicenses(modules));
}

/** Returns the commit of the sources, marked if they differ from it, or undefined if they are not a checkout. */
async function sourceCommit(): Promise<string | undefined> {
  const commit = checkoutCommit(repository);
  if (commit === undefined) return undefined;
  // Without Git, or in another user's checkout, nothing shows that the sources are those of the commit.
  const changes = await must('git', ['-C', repository, '--no-optional-locks', 'status', '--porcelain']).catch(
    () => '?',
  );
  return changes === '' ? commit : `${commit}-dirty`;
}

/**
 * Bundles `input`: into one self-contained file if it is in `whole`, and otherwise into chunks. Further modules that
 * must become self-contained files are added to `whole` as they are found.
 */
async function bundle(input: string[], whole: Set<string>): Promise<OutputChunk[]> {
  const isWhole = whole.has(input[0]!);
  const build = await rolldown({
    cwd: repository,
    input,
    platform: 'node',
    external: [leftOut, /^rolldown$/, /^\.\/[\w-]+\.mjs$/],
    // Leaves relative external imports unchanged, because all bundles end up in one directory.
    makeAbsoluteExternalsRelative: false,
    plugins: [
      {
        name: 'places',
        transform(code, id) {
          if (id.startsWith('\0') || id.includes('node_modules')) return undefined;
          return placesInPackage(code, relative(repository, id), (file) => {
            if (!entries.includes(file)) whole.add(file);
            return `${basename(file, '.ts')}.mjs`;
          });
        },
      },
    ],
    logLevel: 'silent',
  });
  const { output } = await build.generate({
    format: 'esm',
    entryFileNames: '[name].mjs',
    chunkFileNames: 'part-[name]-[hash].mjs',
    comments: false,
    codeSplitting: !isWhole,
  });
  await build.close();
  return output.filter((file) => file.type === 'chunk');
}

/**
 * Rewrites a module's relative paths so that they resolve in the package. `place` is the module's path in the
 * repository. `started` registers a module that becomes its own file, and returns that file's name.
 */
export function placesInPackage(code: string, place: string, started: (file: string) => string): string {
  const folder = dirname(place);
  return code
    .replace(/import\('(\.{1,2}\/commands\/(?:master|agent|lb)\.ts)'\)/g, (_, file: string) => {
      return `import('./${started(join(folder, file))}')`;
    })
    .replace(/readFileSync\(new URL\('([^']+\.json)', import\.meta\.url\), 'utf8'\)/g, (call, name: string) => {
      const file = join(repository, folder, name);
      // Inline the JSON file, so that it is not needed at run time.
      return existsSync(file) ? JSON.stringify(JSON.stringify(JSON.parse(readFileSync(file, 'utf8')))) : call;
    })
    .replace(
      /new URL\('(\.{1,2}\/[^']+\.ts)', import\.meta\.url\)|import\.meta\.(url|filename|dirname)\b/g,
      (_, file: string | undefined, property: string) => {
        if (file !== undefined) return `new URL('./${started(join(folder, file))}', import.meta.url)`;
        if (property === 'url') return `new URL(${JSON.stringify(`./${place}`)}, import.meta.url).href`;
        return `(import.meta.dirname + ${JSON.stringify(`/${property === 'filename' ? place : folder}`)})`;
      },
    );
}
