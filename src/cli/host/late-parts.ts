import { cacheModuleResolution } from '../../lib/process/cached-resolution.ts';
import { isFromNpm } from './program-paths.ts';

/** Long enough for the rest of the startup to finish. */
const delayMs = 3_000;

/**
 * Preloads what a component otherwise imports or reads on demand. An npm upgrade replaces the sources under a running
 * process, so in an npm installation `load` runs soon after startup. Built packages bundle these parts
 * (tools/package/bundle.ts), and a checkout keeps its bundle while a process runs from it.
 */
export function loadLateParts(load: () => Promise<unknown>): void {
  if (!isFromNpm) return;
  cacheModuleResolution();
  setTimeout(() => void load(), delayMs).unref();
}
