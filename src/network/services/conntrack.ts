/**
 * Deletes the conntrack entries of stale UDP flows: those to removed endpoints, and those that began while a Service
 * had no endpoints. The kernel applies NAT rules only to a flow's first packet, and UDP flows are never closed, so an
 * active flow would keep its old destination. One listing per IP family serves all Services, and usually finds nothing.
 */
import type { Logger } from '../../lib/logger.ts';
import { runProgram } from '../../lib/process/run-program.ts';
import type { StaleFlows } from './planner.ts';

const timeoutMs = 10_000;
/**
 * Above this many stale endpoints, all flows to their Service addresses are deleted, including those to live endpoints.
 */
const maxEnds = 50;

const listed = /^udp .*? dst=(\S+) sport=\d+ dport=(\d+) .*?src=(\S+) dst=\S+ sport=(\d+)/;

/** Returns the `conntrack` arguments that delete the stale flows in a `conntrack -L` listing. Pure. */
export function conntrackCommands(listing: string, flows: readonly StaleFlows[]): string[][] {
  const byFront = new Map(
    flows.map(({ kind, front, kept, wasEmpty }) => {
      const parts = front.split(' . ');
      const key = kind === 'nodePort' ? parts[1]! : `${parts[0]} ${parts[2]}`;
      return [key, { kept: new Set(kept), isNodePort: kind === 'nodePort', wasEmpty }];
    }),
  );
  const ends = new Map<string, string[]>();
  for (const line of listing.split('\n')) {
    const [, address, port, end, endPort] = listed.exec(line) ?? [];
    const front = byFront.get(`${address} ${port}`) ?? byFront.get(port ?? '');
    if (!address || !port || !end || !endPort || !front || front.kept.has(`${end} . ${endPort}`)) continue;
    // Skips a node port flow without NAT, which may belong to a host program on the same port. Such a flow counts as
    // stale only if the node port had no endpoints, or its previous state is unknown.
    if (front.isNodePort && end === address && endPort === port && !front.wasEmpty) continue;
    const family = address.includes(':') ? 'ipv6' : 'ipv4';
    const args = ['-D', '-f', family, '-p', 'udp', '--orig-dst', address, '--orig-port-dst', port];
    ends.set(`${address} ${port} ${end} ${endPort}`, [...args, '--reply-src', end, '--reply-port-src', endPort]);
  }
  const commands = [...ends.values()];
  if (commands.length <= maxEnds) return commands;
  const fronts = commands.map((args) => args.slice(0, -4));
  return [...new Map(fronts.map((args) => [args.join(' '), args])).values()];
}

let reportedMissing = false;

/** Logs failures and never throws. An entry that is not deleted expires once its flow is idle. */
export async function forgetStaleFlows(flows: readonly StaleFlows[], logger: Logger): Promise<void> {
  for (const family of new Set(flows.map((flow) => flow.family))) {
    const listing = await conntrack(['-L', '-f', family, '-p', 'udp'], logger);
    const own = flows.filter((flow) => flow.family === family);
    for (const args of conntrackCommands(listing, own)) await conntrack(args, logger);
  }
}

async function conntrack(args: readonly string[], logger: Logger): Promise<string> {
  try {
    return await runProgram('conntrack', args, { timeoutMs });
  } catch (error) {
    const { code, stderr = '' } = error as { code?: string | number; stderr?: string };
    // conntrack exits with 1 if there was nothing to delete.
    if (code === 1 && stderr.includes('0 flow entries')) return '';
    if (code !== 'ENOENT')
      logger.warn(
        { args, reason: stderr.trim() || String(error) },
        'failed to list or delete the conntrack entries of stale UDP flows',
      );
    else if (!reportedMissing) {
      logger.warn(
        'the program "conntrack" is not installed, so existing UDP flows may keep going to removed Service endpoints',
      );
      reportedMissing = true;
    }
    return '';
  }
}

/**
 * Runs one cleanup at a time in the background, batching the flows reported meanwhile. Rule updates never wait for it.
 */
export class UdpFlows {
  readonly #forget: typeof forgetStaleFlows;
  readonly #logger: Logger;
  readonly #stale = new Map<string, StaleFlows>();
  #isRunning = false;

  constructor(logger: Logger, forget = forgetStaleFlows) {
    this.#logger = logger;
    this.#forget = forget;
  }

  /** Queues stale flows. Call it after the kernel has the new rules. */
  changed(flows: readonly StaleFlows[]): void {
    for (const flow of flows) {
      const key = `${flow.family} ${flow.front}`;
      this.#stale.set(key, { ...flow, wasEmpty: flow.wasEmpty || this.#stale.get(key)?.wasEmpty === true });
    }
    if (!this.#isRunning) void this.#cleanUp();
  }

  async #cleanUp(): Promise<void> {
    this.#isRunning = true;
    while (this.#stale.size > 0) {
      const flows = [...this.#stale.values()];
      this.#stale.clear();
      await this.#forget(flows, this.#logger);
    }
    this.#isRunning = false;
  }
}
