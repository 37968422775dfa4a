/** Opens a URL in the local user's browser. */

import { startProgram } from '../../lib/process/start-program.ts';
import { findProgram } from '../host/detect-runtime.ts';

/** An opener that has not failed within this time is assumed to have found a browser. */
const settledMs = 1_500;

/** Returns false if no program for opening URLs is found, or if that program fails within `settledMs`. */
export async function openBrowser(address: string): Promise<boolean> {
  const program = openerOf(process.env, process.platform);
  const path = program?.includes('/') ? program : program && findProgram(program);
  if (!path) return false;
  const timeoutMs = { none: 'the opener may be the browser itself' };
  const { child, exited } = startProgram(path, [address], { timeoutMs, stdio: 'ignore', hasOwnGroup: true });
  child.unref();
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(true), settledMs);
    void exited.then(({ code }) => {
      clearTimeout(timer);
      resolve(code === 0);
    });
  });
}

/**
 * Returns the program that opens URLs, or undefined if none is known. `BROWSER` takes precedence: it is a
 * colon-separated list, whose first non-empty entry is used.
 */
export function openerOf(env: NodeJS.ProcessEnv, platform: NodeJS.Platform): string | undefined {
  const chosen = env.BROWSER?.split(':').find((one) => one !== '');
  if (chosen) return chosen;
  if (platform === 'darwin') return 'open';
  return env.DISPLAY || env.WAYLAND_DISPLAY ? 'xdg-open' : undefined;
}
