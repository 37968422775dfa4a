/** Runs iproute2's `ip` in the agent's network namespace. */
import { writeFile } from 'node:fs/promises';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { spawnDependent } from '../../lib/process/dependent-process.ts';
import { runProgram, tryProgram } from '../../lib/process/run-program.ts';

const commandTimeoutMs = 5_000;
const monitorPauseMs = 1_000;
const maxLineBytes = 64 * 1024;

/** One entry of `ip -json address show`. */
export interface IpLink {
  readonly ifname: string;
  readonly mtu: number;
  readonly flags?: readonly string[];
  readonly address?: string;
  readonly addr_info?: readonly { readonly local?: string; readonly prefixlen?: number; readonly scope?: string }[];
}

/** Runs `ip` and returns its output. @throws Error with the program's error output */
export async function ip(...args: string[]): Promise<string> {
  return runProgram('ip', args, { timeoutMs: commandTimeoutMs });
}

/** Returns the parsed output of `ip -json …`. Empty output means an empty list. */
export async function ipJson<T>(...args: string[]): Promise<T[]> {
  const output = await ip('-json', ...args);
  return JSON.parse(output.trim() === '' ? '[]' : output) as T[];
}

/**
 * Runs many commands in one process. With `force`, `ip` continues after a failed command and its exit status is
 * ignored.
 * @throws Error if `ip` cannot be started, or if it fails without `force`
 */
export async function ipBatch(lines: readonly string[], options: { force?: boolean } = {}): Promise<void> {
  const args = [...(options.force ? ['-force'] : []), '-batch', '-'];
  const input = `${lines.join('\n')}\n`;
  const { code, signal, stderr, startError } = await tryProgram('ip', args, { input, timeoutMs: commandTimeoutMs });
  if (startError) throw startError;
  if (code !== 0 && !options.force)
    throw new Error(`ip -batch: ${stderr.slice(0, maxLineBytes).trim() || `exited with ${signal ?? code}`}`);
}

/**
 * Calls `onLine` with each line of `ip -oneline monitor` until stopped, and with undefined whenever the monitor starts
 * or restarts, because lines may have been missed.
 */
export function monitorIp(
  what: readonly ('link' | 'address' | 'route' | 'rule')[],
  options: { readonly clock: Clock; readonly logger: Logger },
  onLine: (line: string | undefined) => void,
): () => void {
  let child: ReturnType<typeof spawnDependent> | undefined;
  let stopped = false;
  let cancel: (() => void) | undefined;
  const start = (): void => {
    if (stopped) return;
    child = spawnDependent('ip', ['-oneline', 'monitor', ...what]);
    let rest = '';
    child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
      const lines = (rest + chunk).split('\n');
      rest = lines.pop()!.slice(-maxLineBytes);
      for (const line of lines) onLine(line);
    });
    child.on('error', (error) => options.logger.warn({ err: error }, 'cannot monitor network changes'));
    child.on('close', () => {
      if (stopped) return;
      cancel = options.clock.setTimer(monitorPauseMs, start);
    });
    // Makes the caller check for changes that it missed while the monitor was not running.
    child.once('spawn', () => onLine(undefined));
  };
  start();
  return () => {
    stopped = true;
    cancel?.();
    child?.kill();
  };
}

/**
 * Returns the link through which an address is routed.
 * @throws Error if there is no route or `ip` fails
 */
export async function deviceFor(address: string): Promise<string> {
  const [route] = await ipJson<{ dev?: string }>('route', 'get', address);
  if (!route?.dev) throw new Error(`this node has no route to ${address}`);
  return route.dev;
}

/** Makes the kernel announce all addresses of a link, by setting the link's MAC address to its current value. */
export async function tellNeighbours(dev: string): Promise<void> {
  await writeFile(`/proc/sys/net/ipv4/conf/${dev}/arp_notify`, '1');
  // A kernel without IPv6 has no such file.
  await writeFile(`/proc/sys/net/ipv6/conf/${dev}/ndisc_notify`, '1').catch(() => undefined);
  const [link] = await ipJson<{ address: string }>('link', 'show', 'dev', dev);
  if (link) await ip('link', 'set', 'dev', dev, 'address', link.address);
}
