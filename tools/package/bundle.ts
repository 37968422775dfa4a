/**
 * The program as files of plain JavaScript, since Node.js strips no types below `node_modules`. The folder stands for the repository: modules look for what
 * lies beside them (`import.meta.url`), so every file that is not code has there the path that it has in the sources.
 *
 *   main.mjs             the command line, with parts that its commands load
 *   member-main.mjs      members that `up` starts
 *   master.mjs, …        each program that stays, thread and process of its own (`new URL('./NAME.ts', import.meta.url)`), whole
 *   src/…                what modules read
 *
 * **What runs needs no file of the installation any more.** A program that stays is one file, with the JSON that it reads, and has loaded it when it starts.
 * So packages can be replaced below it, as often as one likes.
 */
import { cpSync, existsSync, globSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { basename, dirname, join, relative, resolve } from 'node:path';
import { type OutputChunk, rolldown } from 'rolldown';
import { buildPages } from '../../src/cli/dashboard/build-pages.ts';
import { leftOut, narrow } from '../../src/cli/host/member-program.ts';
import { collectLicenses } from './licenses.ts';

export const repository = resolve(import.meta.dirname, '../..');
const entries = ['src/cli/main.ts', 'src/cli/member-main.ts'];
/** Files that are read at run time. */
const data = ['src/api/generated/descriptions.json', 'src/chaos/shims/*.c'];

/** Replaces what is in `folder`. `version`: that the program says it has, instead of the repository's. */
export async function bundleProgram(folder: string, version?: string): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  mkdirSync(folder, { recursive: true });
  // The bundle takes it in, as all JSON that is read.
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
  // Grows while they name others.
  for (const file of whole) write(await bundle([file], whole));
  for (const file of globSync(data, { cwd: repository })) cpSync(join(repository, file), join(folder, file));
  const { name, version: own, license } = JSON.parse(readFileSync(join(repository, 'package.json'), 'utf8'));
  const about = { name, version: version ?? own, license, type: 'module' };
  writeFileSync(join(folder, 'package.json'), `${JSON.stringify(about)}\n`);
  writeFileSync(join(folder, 'LICENSES.txt'), collectLicenses(modules));
}

/** `whole`: takes the modules that are to be files by themselves; one of them becomes one file, commands are split into parts. */
async function bundle(input: string[], whole: Set<string>): Promise<OutputChunk[]> {
  const isWhole = whole.has(input[0]!);
  const build = await rolldown({
    cwd: repository,
    input,
    platform: 'node',
    external: [leftOut, /^rolldown$/, /^\.\/[\w-]+\.mjs$/],
    // All files of the package lie side by side, whichever directory the importing module is in.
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
 * Modules go on finding what lies beside them, from whichever file of the package they are in. `place`: of the module in the repository; `started`: takes a
 * module that becomes a file of its own, and gives its name.
 */
export function placesInPackage(code: string, place: string, started: (file: string) => string): string {
  const folder = dirname(place);
  return code
    .replace(/import\('(\.{1,2}\/commands\/(?:master|agent|lb)\.ts)'\)/g, (_, file: string) => {
      return `import('./${started(join(folder, file))}')`;
    })
    .replace(/readFileSync\(new URL\('([^']+\.json)', import\.meta\.url\), 'utf8'\)/g, (call, name: string) => {
      const file = join(repository, folder, name);
      // Made with the package, and missed by nobody.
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
