/** Builds the dashboard before a master starts from sources, that is, in a checkout or an npm installation. */
import { join } from 'node:path';
import { runProgram } from '../../lib/process/run-program.ts';
import { repositoryRoot } from '../host/program-paths.ts';
import { hasSources, isBuildCurrent } from './page-sources.ts';

const buildTimeoutMs = 120_000;

/**
 * Builds the dashboard if there are sources and the build is not current. The bundler runs in a child process, so a
 * master does not keep it in memory. @throws Error if the build fails
 */
export async function ensurePages(): Promise<void> {
  if (!hasSources() || isBuildCurrent()) return;
  const flags = process.execArgv.filter((flag) => flag.startsWith('--preserve-symlinks'));
  const script = join(repositoryRoot, 'src/cli/dashboard/build-main.ts');
  await runProgram(process.execPath, [...flags, script], { timeoutMs: buildTimeoutMs });
}

let preparation: Promise<void> | undefined;

/**
 * Runs once per process. A failure is only a warning, because a master serves everything else without the dashboard.
 */
export function prepareDashboard(): Promise<void> {
  preparation ??= ensurePages().catch((error: Error) => {
    process.stderr.write(`trimast: cannot build the dashboard, so it is missing or outdated: ${error.message}\n`);
  });
  return preparation;
}
