/**
 * Probes the nodes that hold load balancer addresses by connecting to their agents. Only holders are probed: they are
 * few, and waiting ten seconds for one to become NotReady would make failover too slow.
 */
import { connect } from 'node:net';
import type { Clock } from '../../lib/clock.ts';

const intervalMs = 300;
const timeoutMs = 300;
/** The number of consecutive failed probes after which a node counts as silent. */
const maxMissed = 2;
/**
 * How long a host that refuses connections still counts as up, so that its agent can restart without the probe moving
 * its addresses.
 */
const maxRefusedMs = 10_000;

/** The result of a probe: whether it connected, or `refused` if the host is up but its agent is not listening. */
type Answer = boolean | 'refused';

export interface ProbedNode {
  readonly name: string;
  readonly host: string;
  readonly port: number;
}

export interface HolderProbeOptions {
  readonly clock: Clock;
  readonly signal: AbortSignal;
  /** Returns the nodes that currently hold addresses. */
  holders(): readonly ProbedNode[];
  /** Returns the nodes that other nodes cannot reach. Called each time the holders are probed. */
  cutOff?(): ReadonlySet<string>;
  /** Called when the set of silent or cut-off nodes changes. */
  onChange(): void;
  /** Replaces the connection probe in tests. */
  readonly isThere?: (node: ProbedNode) => Promise<Answer>;
}

export class HolderProbe {
  readonly #options: HolderProbeOptions;
  readonly #missed = new Map<string, number>();
  readonly #silent = new Set<string>();
  readonly #refusedSinceMs = new Map<string, number>();
  #cutOff = '';

  constructor(options: HolderProbeOptions) {
    this.#options = options;
  }

  get silent(): ReadonlySet<string> {
    return this.#silent;
  }

  start(): void {
    const { clock, signal } = this.#options;
    let cancel: (() => void) | undefined;
    const round = (): void => {
      cancel = clock.setTimer(intervalMs, round);
      void this.probe();
    };
    round();
    signal.addEventListener('abort', () => cancel?.(), { once: true });
  }

  /** Probes every holder once and updates the set of silent nodes. */
  async probe(): Promise<void> {
    const { holders, isThere = connects, cutOff, onChange } = this.#options;
    const asked = holders();
    for (const name of this.#silent) if (!asked.some((node) => node.name === name)) this.#silent.delete(name);
    const answers = await Promise.all(
      asked.map(async (node) => ({ name: node.name, there: this.#countsAsUp(node.name, await isThere(node)) })),
    );
    const nowCutOff = [...(cutOff?.() ?? [])].sort().join();
    let changed = nowCutOff !== this.#cutOff;
    this.#cutOff = nowCutOff;
    for (const { name, there } of answers) {
      const missed = there ? 0 : (this.#missed.get(name) ?? 0) + 1;
      if (missed === 0) this.#missed.delete(name);
      else this.#missed.set(name, missed);
      const isSilent = missed >= maxMissed;
      if (isSilent === this.#silent.has(name)) continue;
      changed = true;
      if (isSilent) this.#silent.add(name);
      else this.#silent.delete(name);
    }
    if (changed && !this.#options.signal.aborted) onChange();
  }

  #countsAsUp(name: string, answer: Answer): boolean {
    const nowMs = this.#options.clock.monotonicMs();
    if (answer !== 'refused') {
      this.#refusedSinceMs.delete(name);
      return answer;
    }
    const sinceMs = this.#refusedSinceMs.get(name) ?? nowMs;
    this.#refusedSinceMs.set(name, sinceMs);
    return nowMs - sinceMs < maxRefusedMs;
  }
}

function connects({ host, port }: ProbedNode): Promise<Answer> {
  return new Promise((resolve) => {
    const socket = connect({ host, port });
    const settle = (answer: Answer): void => {
      clearTimeout(timer);
      resolve(answer);
      socket.resetAndDestroy();
    };
    socket.once('connect', () => settle(true));
    socket.on('error', ({ code }: NodeJS.ErrnoException) => settle(code === 'ECONNREFUSED' && 'refused'));
    // Before the probe fails, let the event loop poll once more: the connection may have completed while this process
    // was busy.
    const timer = setTimeout(() => setImmediate(() => setImmediate(() => settle(false))), timeoutMs);
  });
}
