/**
 * Builds the program as one relocatable directory, with everything that it needs beyond a Debian system:
 *
 *   trimast         the launcher
 *   dist            the bundled program (bundle.ts) with RocksDB
 *   node/bin/node   Node.js
 *   examples, docs, LICENSE, README.md, CHANGELOG.md
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { bundleProgram, repository } from './bundle.ts';
import { platformPackage } from './platform-package.ts';
import { bundleRocksdb } from './rocksdb.ts';
import { checkSymbolVersions } from './symbol-versions.ts';

/** The architectures, with Node.js' names. */
export type Architecture = 'x64' | 'arm64';

export interface PackageOptions {
  readonly architecture: Architecture;
  readonly version: string;
  /** Uses fast compression, which takes a second of CPU time instead of a minute. */
  readonly isQuick: boolean;
}

/** Copies the program directory into a package's file tree, and links the command. */
export function installProgram(program: string, root: string): void {
  mkdirSync(join(root, 'usr/bin'), { recursive: true });
  cpSync(program, join(root, 'usr/lib/trimast'), { recursive: true });
  symlinkSync('../lib/trimast/trimast', join(root, 'usr/bin/trimast'));
}

/**
 * Builds the program directory as `folder`, replacing its contents.
 *
 * @throws Error if npm has no native code for the architecture, or that code would not run on RHEL 9
 */
export async function makeProgramFolder(folder: string, architecture: Architecture, version: string): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  const built = join(folder, 'dist');
  await bundleProgram(built, version);
  await bundleRocksdb(join(built, 'node_modules'), architecture);

  mkdirSync(join(folder, 'node/bin'), { recursive: true });
  const node = await platformPackage(`node-linux-${architecture}`, join(folder, 'node/package'));
  const program = join(folder, 'node/bin/node');
  // Debug symbols are a fifth of the binary. They are kept if `strip` is missing or does not support the architecture.
  const stripped = spawnSync('strip', ['--strip-unneeded', '-o', program, join(node, 'bin/node')]);
  if (stripped.status !== 0) cpSync(join(node, 'bin/node'), program);
  checkSymbolVersions(readFileSync(program), 'Node.js');
  cpSync(join(node, 'LICENSE'), join(folder, 'node/LICENSE'));
  rmSync(join(folder, 'node/package'), { recursive: true, force: true });
  // Includes the manual, because some of the program's messages refer to its pages.
  const manual = ['README.md', 'CHANGELOG.md', 'docs'];
  for (const file of ['trimast', 'LICENSE', ...manual, 'examples/hello.yaml', 'examples/systemd']) {
    cpSync(join(repository, file), join(folder, file), { recursive: true });
  }
}
