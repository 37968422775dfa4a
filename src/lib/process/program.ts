/**
 * Detects whether another build of Trimast was installed after this process started, and restarts the process with the
 * installed build.
 */
import { readFileSync, statSync } from 'node:fs';
import { basename, dirname } from 'node:path';
import { fileURLToPath } from 'node:url';
import { flushLog } from '../logger.ts';
import { optionsForRestart } from '../runtime-tuning/runtime-flags.ts';
import { checkoutCommit } from './checkout-commit.ts';

/**
 * The source file of the entry point for cluster members. In a Git checkout, members run from a bundle built from this
 * file (src/cli/host/member-program.ts).
 */
const memberSource = fileURLToPath(new URL('../../cli/member-main.ts', import.meta.url));
/** `EX_TEMPFAIL`. A process that cannot re-execute itself exits with this code, so that its supervisor restarts it. */
const restartExitCode = 75;
const packageFile = new URL('../../../package.json', import.meta.url);

/** The version in package.json at startup. */
export const programVersion: string = installedVersion();

/**
 * The commit at startup: the one that a package was built from, or a checkout's HEAD. It ends in `-dirty` if the
 * package was built with uncommitted changes. An npm installation has none.
 */
export const programCommit: string | undefined =
  readManifest().commit ?? checkoutCommit(dirname(fileURLToPath(packageFile)));

export interface ProgramState {
  /** The version of the running program. */
  readonly version: string;
  /** The version now on disk. */
  readonly installed: string;
  /** Whether the program was reinstalled after this process started, even with the same version. */
  readonly outdated: boolean;
}

export function programState(): ProgramState {
  // Packages preserve modification times, so only the inode's ctime shows when a file was installed.
  const installedAtMs = statSync(packageFile).ctimeMs;
  return {
    version: programVersion,
    installed: installedVersion(),
    outdated: installedAtMs > performance.timeOrigin,
  };
}

function installedVersion(): string {
  return readManifest().version;
}

function readManifest(): { readonly version: string; readonly commit?: string } {
  return JSON.parse(readFileSync(packageFile, 'utf8'));
}

/**
 * Restarts as fast as possible: replaces the process image with `execve`, keeping the process ID and the program's
 * arguments. An outdated bundle is replaced by `memberSource`. Without `execve`, exits with `restartExitCode`.
 */
export function beginAnew(): never {
  flushLog();
  if (process.execve && process.platform !== 'win32') {
    const [, script = '', ...more] = process.argv;
    const args = [process.execPath, ...optionsForRestart(), isOldBuild(script) ? memberSource : script, ...more];
    process.execve(process.execPath, args, process.env as Record<string, string>);
  }
  process.exit(restartExitCode);
}

function isOldBuild(script: string): boolean {
  return basename(script) === 'member-main.mjs' && programState().outdated;
}
