/**
 * Deletes the conntrack entries of half-open connections to removed endpoints. The kernel picks a flow's destination
 * once. While the connection is half-open, it keeps that choice for two minutes, for retransmissions and also for a new
 * connection that reuses the source port. Once the entry is deleted, the next packet follows the current rules.
 * Established connections are not affected.
 */

import { sleep } from '../../lib/async/sleep.ts';
import type { Logger } from '../../lib/logger.ts';
import { runProgram } from '../../lib/process/run-program.ts';

const timeoutMs = 10_000;
/** Above this many former endpoints, one command deletes all half-open entries of the IP family and protocol. */
const maxCommands = 50;

/** The conntrack state of a connection that has seen only the client's first packet. */
const firstStates = { tcp: 'SYN_SENT', sctp: 'CLOSED' } as const;

/** The addresses of all Service endpoints of one family and protocol. */
export interface Endpoints {
  readonly family: 'ipv4' | 'ipv6';
  readonly protocol: keyof typeof firstStates;
  readonly addresses: ReadonlySet<string>;
}

const listed = /^(?:tcp|sctp) .*? src=\S+ dst=(\S+) .*? src=(\S+) dst=/;

/** Returns the DNAT targets in a `conntrack -L` listing that are not current endpoints. Pure. */
export function formerEndpoints(listing: string, { addresses }: Endpoints): string[] {
  const found = new Set<string>();
  for (const line of listing.split('\n')) {
    const [, front, endpoint] = listed.exec(line) ?? [];
    if (endpoint !== undefined && endpoint !== front && !addresses.has(endpoint)) found.add(endpoint);
  }
  return [...found];
}

/** Never throws. By default, the kernel expires a half-open TCP entry after two minutes anyway. */
export async function forgetHalfOpen(endpoints: readonly Endpoints[], logger: Logger): Promise<void> {
  for (const each of endpoints) {
    const { family, protocol } = each;
    const which = ['-f', family, '-p', protocol, '--state', firstStates[protocol]];
    const former = formerEndpoints(await conntrack(['-L', ...which], logger), each);
    if (former.length > maxCommands) await conntrack(['-D', ...which], logger);
    else for (const address of former) await conntrack(['-D', ...which, '--reply-src', address], logger);
  }
}

async function conntrack(args: string[], logger: Logger): Promise<string> {
  try {
    return await runProgram('conntrack', args, { timeoutMs });
  } catch (error) {
    const { code, stderr = '' } = error as { code?: string | number; stderr?: string };
    // conntrack exits with 1 if there was nothing to delete. The UDP cleanup reports a missing program.
    if (code !== 'ENOENT' && !(code === 1 && stderr.includes('0 flow entries')))
      logger.warn(
        { args, reason: stderr.trim() || String(error) },
        'failed to list or delete the conntrack entries of connections to removed endpoints',
      );
    return '';
  }
}

/** The delay before a cleanup. It lets a live endpoint, even a terminating one, complete its handshakes. */
const answerMs = 200;
/**
 * The pause after a cleanup, as a multiple of its duration. Scanning a large table then takes at most a fifth of the
 * time.
 */
const restFactor = 4;

/** Runs one cleanup at a time, each against the then current endpoints. */
export class HalfOpenFlows {
  readonly #endpoints: () => readonly Endpoints[];
  readonly #forget: typeof forgetHalfOpen;
  readonly #logger: Logger;
  #isDue = false;
  #isRunning = false;

  constructor(endpoints: () => readonly Endpoints[], logger: Logger, forget = forgetHalfOpen) {
    this.#endpoints = endpoints;
    this.#logger = logger;
    this.#forget = forget;
  }

  /** Schedules a cleanup. Call it after endpoints were removed from the kernel's rules. */
  lost(): void {
    this.#isDue = true;
    if (!this.#isRunning) void this.#cleanUp();
  }

  async #cleanUp(): Promise<void> {
    this.#isRunning = true;
    while (this.#isDue) {
      await sleep(answerMs, { ref: false });
      this.#isDue = false;
      const beganMs = performance.now();
      await this.#forget(this.#endpoints(), this.#logger);
      await sleep(restFactor * (performance.now() - beganMs), { ref: false });
    }
    this.#isRunning = false;
  }
}
