/**
 * The program with all that it needs beside a Debian system, as one folder that runs from any place:
 *
 *   trimast         the launcher
 *   dist            the built program (bundle.ts) with RocksDB
 *   node/bin/node   Node.js
 *   examples, LICENSE, README.md
 */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdirSync, readFileSync, rmSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { bundleProgram, repository } from './bundle.ts';
import { platformPackage } from './platform-package.ts';
import { bundleRocksdb } from './rocksdb.ts';
import { checkSymbolVersions } from './symbol-versions.ts';

/** As Node.js names them. */
export type Architecture = 'x64' | 'arm64';

export interface PackageOptions {
  readonly architecture: Architecture;
  readonly version: string;
  /** Small packages take a minute of processor time, quick ones a second. */
  readonly isQuick: boolean;
}

/** Puts a program folder, and the command, into the file tree of a package. */
export function installProgram(program: string, root: string): void {
  mkdirSync(join(root, 'usr/bin'), { recursive: true });
  cpSync(program, join(root, 'usr/lib/trimast'), { recursive: true });
  symlinkSync('../lib/trimast/trimast', join(root, 'usr/bin/trimast'));
}

/** @throws Error when npm has no machine code for that architecture, or it would not run on RHEL 9 */
export async function makeProgramFolder(folder: string, architecture: Architecture, version: string): Promise<void> {
  rmSync(folder, { recursive: true, force: true });
  const built = join(folder, 'dist');
  await bundleProgram(built, version);
  await bundleRocksdb(join(built, 'node_modules'), architecture);

  mkdirSync(join(folder, 'node/bin'), { recursive: true });
  const node = await platformPackage(`node-linux-${architecture}`, join(folder, 'node/package'));
  const program = join(folder, 'node/bin/node');
  // Symbols for debuggers are a fifth of it. Without binutils, or with those of another architecture, they stay.
  const stripped = spawnSync('strip', ['--strip-unneeded', '-o', program, join(node, 'bin/node')]);
  if (stripped.status !== 0) cpSync(join(node, 'bin/node'), program);
  checkSymbolVersions(readFileSync(program), 'Node.js');
  cpSync(join(node, 'LICENSE'), join(folder, 'node/LICENSE'));
  rmSync(join(folder, 'node/package'), { recursive: true, force: true });
  for (const file of ['trimast', 'LICENSE', 'README.md', 'examples/hello.yaml', 'examples/systemd']) {
    cpSync(join(repository, file), join(folder, file), { recursive: true });
  }
}
