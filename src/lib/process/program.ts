/** The program that this process runs, the one that is installed in its place now, and beginning again as that one. */
import { readFileSync, statSync } from 'node:fs';
import { basename } from 'node:path';
import { fileURLToPath } from 'node:url';
import { flushLog } from '../logger.ts';
import { optionsForRestart } from '../runtime-tuning/runtime-flags.ts';

/** In a checkout, members run from a program that was made of this module and what it needs (src/cli/host/member-program.ts). */
const memberSource = fileURLToPath(new URL('../../cli/member-main.ts', import.meta.url));
/** `EX_TEMPFAIL`: where a process cannot start itself again, its supervisor should. */
const restartExitCode = 75;
const packageFile = new URL('../../../package.json', import.meta.url);

/** As package.json says. */
export const programVersion: string = installedVersion();

export interface ProgramState {
  /** Of the running program. */
  readonly version: string;
  /** Of what lies on disk now. */
  readonly installed: string;
  /** Something was installed since this process began, be it of the same version. */
  readonly outdated: boolean;
}

export function programState(): ProgramState {
  // Packages keep the times of their files: when one came to this disk only its inode says.
  const installedAtMs = statSync(packageFile).ctimeMs;
  return {
    version: programVersion,
    installed: installedVersion(),
    outdated: installedAtMs > performance.timeOrigin,
  };
}

function installedVersion(): string {
  return (JSON.parse(readFileSync(packageFile, 'utf8')) as { version: string }).version;
}

/** The quickest end there is: this process image is replaced, and the same process id begins anew with the same arguments. */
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
