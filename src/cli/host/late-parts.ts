import { cacheModuleResolution } from '../../lib/process/cached-resolution.ts';
import { isFromNpm } from './program-paths.ts';

/** Long enough for everything else that a start has to do. */
const delayMs = 3_000;

/**
 * `load`: what a member imports or reads only when it needs it. Where npm has installed the sources it replaces them with the next upgrade, so there a member
 * loads all of it after its start. Built programs have it in their own file (tools/package/bundle.ts); a checkout's stay as long as something runs from them.
 */
export function loadLateParts(load: () => Promise<unknown>): void {
  if (!isFromNpm) return;
  cacheModuleResolution();
  setTimeout(() => void load(), delayMs).unref();
}
