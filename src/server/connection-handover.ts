/**
 * Keeps Service connections open when the virtual IP moves to another master.
 *  Only the previous holder of the virtual IP has the conntrack entries that map existing connections to their pods,
 *  and it keeps translating them after it has lost the address. The new holder therefore forwards to it the non-SYN TCP
 *  segments that belong to no local connection, except on the masters' own ports. Replies go from the previous holder
 *  directly to the client. The rule is removed after about ten minutes, or once the previous holder's machine stops
 *  responding, so that clients get a reset instead of a timeout.
 */
import { lookup } from 'node:dns/promises';
import { connect, isIPv6 } from 'node:net';
import { sleep } from '../lib/async/sleep.ts';
import type { Clock } from '../lib/clock.ts';
import type { Logger } from '../lib/logger.ts';
import { runTool } from '../lib/process/run-tool.ts';

const table = 'trimast-handover';
const handoverMs = 10 * 60_000;
const probeIntervalMs = 1_000;
const probeTimeoutMs = 700;
/**
 * Prevents forwarding loops: the previous holder routes a segment that it does not know back to the virtual IP. Only
 * segments with a higher hop limit are forwarded, and their limit is set to this value, so a returning segment is
 * answered with a reset instead of being forwarded again.
 */
const hopLimit = 8;

export interface Handover {
  /** The virtual address. */
  readonly address: string;
  /** The previous holder's API listener. Undefined if no other master is known to have led. */
  readonly previous: { readonly host: string; readonly port: number } | undefined;
  /**
   * The masters' own ports, which are not forwarded. Their clients must reconnect at once, because the previous
   * holder's process may be dead or frozen.
   */
  readonly ownPorts: readonly number[];
}

export interface HandoverContext {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly signal: AbortSignal;
}

/** Returns an `nft` script that replaces the table. Without `to`, the script only removes the table. */
export function handoverScript({ address, ownPorts }: Omit<Handover, 'previous'>, to?: string): string {
  const [ip, hops] = isIPv6(address) ? ['ip6', 'ip6 hoplimit'] : ['ip', 'ip ttl'];
  const remove = `add table ${ip} ${table}\ndelete table ${ip} ${table}\n`;
  if (to === undefined) return remove;
  // The `fib` match makes a table left by a killed master harmless once the address is no longer local.
  const isOurs = `${ip} daddr ${address} fib daddr type local tcp dport != { ${[...new Set(ownPorts)].join(', ')} }`;
  const isUnknown = 'tcp flags & syn == 0 ct state { new, invalid }';
  return `${remove}table ${ip} ${table} {
  chain prerouting {
    type filter hook prerouting priority mangle;
    ${isOurs} ${isUnknown} ${hops} > ${hopLimit} ${hops} set ${hopLimit} dup to ${to} drop
  }
}
`;
}

/**
 * Installs the forwarding rule, and removes it later in the background. If the previous holder's address is unknown, it
 * only removes any old rule. Never rejects, because a failure must not prevent the move of the virtual IP.
 */
export async function takeOverConnections(handover: Handover, context: HandoverContext): Promise<void> {
  const { address, previous } = handover;
  const apply = (to?: string) => runTool('nft', ['-f', '-'], handoverScript(handover, to));
  const warn = (error: unknown) =>
    context.logger.warn(
      { address, error: String(error) },
      'could not update the rule that keeps Service connections open when the virtual address moves',
    );
  try {
    const to = previous && (await resolve(previous.host, isIPv6(address) ? 6 : 4, context));
    await apply(to);
    if (to === undefined) return;
    void whileAnswering(to, previous!.port, context)
      .then(() => apply())
      .catch(warn);
  } catch (error) {
    warn(error);
  }
}

/**
 * Resolves a host name. Returns undefined if the lookup fails, finds no address of that family, takes over 200 ms or is
 * aborted.
 */
async function resolve(host: string, family: 4 | 6, { clock, signal }: HandoverContext): Promise<string | undefined> {
  const found = await Promise.race([lookup(host, { family }).catch(() => undefined), sleep(200, { clock, signal })]);
  return found && found.family === family ? found.address : undefined;
}

async function whileAnswering(host: string, port: number, { clock, signal }: HandoverContext): Promise<void> {
  for (let waitedMs = 0; waitedMs < handoverMs && !signal.aborted; waitedMs += probeIntervalMs) {
    if (!(await isMachineUp(host, port))) return;
    await sleep(probeIntervalMs, { clock, signal });
  }
}

/** A refused connection counts as up: the kernel translates the connections even if the master is not running. */
function isMachineUp(host: string, port: number): Promise<boolean> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const end = (isUp: boolean) => {
      clearTimeout(timer);
      socket.destroy();
      resolve(isUp);
    };
    // If the event loop was blocked, a response that has already arrived must be handled before the timeout.
    const timer = setTimeout(() => setImmediate(end, false), probeTimeoutMs);
    socket.once('connect', () => end(true));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => end(code === 'ECONNREFUSED' || code === 'ECONNRESET'));
  });
}
