/** Hands an address to the browser of whoever sits at this machine. */
import { spawn } from 'node:child_process';
import { findProgram } from '../host/detect-runtime.ts';

/** A desktop's opener that has not failed by then has found a browser. */
const settledMs = 1_500;

/** False: there is no browser here, or no screen to show it on. */
export async function openBrowser(address: string): Promise<boolean> {
  const program = openerOf(process.env, process.platform);
  const path = program?.includes('/') ? program : program && findProgram(program);
  if (!path) return false;
  const child = spawn(path, [address], { stdio: 'ignore', detached: true });
  child.unref();
  return new Promise((resolve) => {
    const timer = setTimeout(() => resolve(true), settledMs);
    const settle = (isOpen: boolean) => {
      clearTimeout(timer);
      resolve(isOpen);
    };
    child.once('error', () => settle(false));
    child.once('exit', (code) => settle(code === 0));
  });
}

/** `BROWSER` as other programs read it: a program, with others after colons. */
export function openerOf(env: NodeJS.ProcessEnv, platform: NodeJS.Platform): string | undefined {
  const chosen = env.BROWSER?.split(':').find((one) => one !== '');
  if (chosen) return chosen;
  if (platform === 'darwin') return 'open';
  return env.DISPLAY || env.WAYLAND_DISPLAY ? 'xdg-open' : undefined;
}
