/**
 * Builds an image that contains only Node.js, its shared libraries and this repository's program. Nothing is pulled.
 */
import { execFileSync } from 'node:child_process';
import {
  cpSync,
  existsSync,
  linkSync,
  mkdirSync,
  mkdtempSync,
  readFileSync,
  realpathSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, dirname, join, resolve } from 'node:path';
import { GenericContainer } from 'testcontainers';

const root = resolve(import.meta.dirname, '../../..');
/** The C library loads these libraries at run time, so ldd does not list them. */
const nameServiceLibraries = ['libnss_files.so.2', 'libnss_dns.so.2', 'libresolv.so.2'];

export const masterCommand = [
  '/usr/bin/node',
  '--disable-warning=ExperimentalWarning',
  '/trimast/src/cli/main.ts',
  'master',
];

export async function buildMasterImage(tag: string): Promise<void> {
  const context = mkdtempSync(join(tmpdir(), 'trimast-image-'));
  try {
    const files = join(context, 'root');
    copyProgram(join(files, 'trimast'));
    copyNode(files);
    for (const folder of ['tmp', 'etc']) mkdirSync(join(files, folder), { recursive: true });
    writeFileSync(join(context, 'Dockerfile'), 'FROM scratch\nCOPY root /\n');
    await GenericContainer.fromDockerfile(context).build(tag, { deleteOnExit: false });
  } finally {
    rmSync(context, { recursive: true, force: true });
  }
}

function copyNode(files: string): void {
  const node = realpathSync(process.execPath);
  place(node, join(files, 'usr/bin/node'));
  const linked = execFileSync('ldd', [node], { encoding: 'utf8' });
  const libraries = [...linked.matchAll(/(\/\S+) \(0x/g)].map((match) => match[1]!);
  for (const library of libraries) place(realpathSync(library), join(files, library));
  const folder = dirname(libraries.find((library) => basename(library).startsWith('libc.so'))!);
  for (const name of nameServiceLibraries) {
    const library = join(folder, name);
    if (existsSync(library)) place(realpathSync(library), join(files, library));
  }
}

/** Copies the sources and their runtime dependencies. */
function copyProgram(target: string): void {
  mkdirSync(target, { recursive: true });
  cpSync(join(root, 'package.json'), join(target, 'package.json'));
  cpSync(join(root, 'src'), join(target, 'src'), { recursive: true });
  for (const folder of runtimePackages()) {
    // Packages in a nested node_modules are listed, and copied, separately.
    const filter = (source: string) => !source.startsWith(join(root, folder, 'node_modules'));
    cpSync(join(root, folder), join(target, folder), { recursive: true, filter });
  }
}

/** Returns the directories of the runtime dependencies in the lock file, such as `node_modules/pino`. */
function runtimePackages(): string[] {
  const { packages } = JSON.parse(readFileSync(join(root, 'package-lock.json'), 'utf8')) as {
    packages: Record<string, { dev?: boolean; optional?: boolean; devOptional?: boolean }>;
  };
  const rocksdb = `node_modules/@harperfast/rocksdb-js-linux-${process.arch}-glibc`;
  const needed = Object.entries(packages).filter(
    ([folder, { dev, optional, devOptional }]) =>
      folder === rocksdb || (folder !== '' && !dev && !optional && !devOptional),
  );
  return needed.map(([folder]) => folder).filter((folder) => existsSync(join(root, folder)));
}

/** Uses a hard link where possible, because Node.js alone is 150 MB. */
function place(source: string, target: string): void {
  mkdirSync(dirname(target), { recursive: true });
  if (existsSync(target)) return;
  try {
    linkSync(source, target);
  } catch {
    cpSync(source, target);
  }
}
