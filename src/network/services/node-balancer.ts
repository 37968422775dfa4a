/**
 * Decides which ports of LoadBalancer Services this node serves on its own addresses. The host has priority: a port on
 * which one of its programs listens, or that a pod has as a hostPort, is not redirected, and is given back if such a
 * user appears later. Ports bound only to loopback or the cluster DNS address do not count. The kernel sends no
 * notification of new listeners, so they are polled while the masters have granted any port to a Service.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import {
  type Grant,
  grantOf,
  type PortReport,
  type PortUser,
  portName,
} from '../../api/kinds/service/node-load-balancer.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { isExcluded } from '../bgp/node-state.ts';
import type { NetworkChange, NetworkView } from '../view.ts';
import { type Listener, readListeners } from './listeners.ts';

const pollMs = 2_000;
/** How long a port stays reserved after its listener disappears, so that a restarting program keeps it. */
const holdMs = 10_000;

export interface NodeBalancerOptions {
  readonly nodeName: string;
  readonly view: Pick<NetworkView, 'nodes'>;
  /**
   * The addresses of the cluster DNS. The proxy does not redirect them, so the agent's own listener does not count as a
   * conflict.
   */
  readonly ownDns: readonly string[];
  readonly clock: Clock;
  readonly logger: Logger;
  /**
   * Called when a poll of the host's listeners finds that {@link NodeBalancer.decide} would return a different result.
   */
  onChange(): void;
  readonly readListeners?: typeof readListeners | undefined;
}

export interface NodeBalancerDecision {
  /** The ports that this node serves, by Service key. No port appears twice. */
  readonly served: ReadonlyMap<string, Grant>;
  readonly report: PortReport;
}

export class NodeBalancer {
  readonly #options: NodeBalancerOptions;
  readonly #grants = new Map<string, Grant>();
  /** The hostPorts of this node's pods, by pod key. Those bound to loopback are left out. */
  readonly #hostPorts = new Map<string, readonly string[]>();
  /**
   * For each port that the masters have granted to a Service, when a host program was last seen listening on it, or
   * -Infinity if never. A port without an entry has not been checked.
   */
  #listenedMs = new Map<string, number>();
  #last: NodeBalancerDecision | undefined;
  #cancelPoll: (() => void) | undefined;
  #stopped = false;

  constructor(options: NodeBalancerOptions) {
    this.#options = options;
  }

  /** Records a change to a Service or pod. Returns whether the change can affect the decision. */
  take(change: NetworkChange): boolean {
    if (change.resource === 'services') return put(this.#grants, change.key, change.object && grantOf(change.object));
    if (change.resource !== 'pods') return false;
    const ports = change.object?.spec?.nodeName === this.#options.nodeName ? hostPortsOf(change.object) : [];
    return put(this.#hostPorts, change.key, ports.length > 0 ? ports : undefined) && this.#grants.size > 0;
  }

  /**
   * Whether a granted port has not been checked for listeners yet. {@link decide} omits such a port until {@link check}
   * has run.
   */
  get needsCheck(): boolean {
    return this.#granted().some((port) => !this.#listenedMs.has(port));
  }

  /**
   * Reads the host's listening sockets, and schedules the next poll. Never rejects. If the socket tables cannot be
   * read, the last result remains and no new port is served.
   */
  async check(): Promise<void> {
    const { clock, logger, ownDns, readListeners: read = readListeners } = this.#options;
    const ports = this.#granted();
    try {
      const listeners = await read(new Set(ports.map((port) => port.split('/')[0]!)));
      const used = new Set(listeners.filter((one) => isReachable(one, ownDns)).map(({ port }) => port));
      const lastMs = (port: string) => (used.has(port) ? clock.monotonicMs() : this.#listenedMs.get(port));
      this.#listenedMs = new Map(ports.map((port) => [port, lastMs(port) ?? Number.NEGATIVE_INFINITY]));
    } catch (error) {
      logger.warn(
        { err: error },
        'cannot read the listening ports of the host, so no new LoadBalancer port is served on this node',
      );
    }
    if (this.#stopped || this.#grants.size === 0) this.#listenedMs.clear();
    else this.#cancelPoll ??= clock.setTimer(pollMs, () => void this.#poll());
  }

  decide(): NodeBalancerDecision {
    this.#last = this.#decision();
    return this.#last;
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelPoll?.();
  }

  async #poll(): Promise<void> {
    this.#cancelPoll = undefined;
    await this.check();
    if (!this.#stopped && !isDeepStrictEqual(this.#decision(), this.#last)) this.#options.onChange();
  }

  #granted(): string[] {
    return [...this.#grants.values()].flatMap(({ ports }) => ports);
  }

  #decision(): NodeBalancerDecision {
    const { view, nodeName, clock } = this.#options;
    const served = new Map<string, Grant>();
    const free = new Set<string>();
    const inUse: Record<PortUser, Set<string>> = { program: new Set(), hostPort: new Set() };
    const hostPorts = new Set([...this.#hostPorts.values()].flat());
    const keys = isExcluded(view.nodes.get(nodeName)) ? [] : [...this.#grants.keys()].sort();
    for (const key of keys) {
      const grant = this.#grants.get(key)!;
      const ports: string[] = [];
      for (const port of grant.ports) {
        const listenedMs = this.#listenedMs.get(port);
        if (listenedMs === undefined || free.has(port)) continue;
        if (hostPorts.has(port)) inUse.hostPort.add(port);
        else if (clock.monotonicMs() - listenedMs < holdMs) inUse.program.add(port);
        else {
          free.add(port);
          ports.push(port);
        }
      }
      if (ports.length > 0) served.set(key, { ...grant, ports });
    }
    const report = { served: [...free], inUse: { program: [...inUse.program], hostPort: [...inUse.hostPort] } };
    return { served, report };
  }
}

/** Returns whether the map changed. */
function put<T>(map: Map<string, T>, key: string, value: T | undefined): boolean {
  if (isDeepStrictEqual(map.get(key), value)) return false;
  if (value === undefined) map.delete(key);
  else map.set(key, value);
  return true;
}

function hostPortsOf({ spec }: Pod): string[] {
  return (spec?.containers ?? [])
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ protocol, hostPort, hostIP = '' }) =>
      hostPort && !isLoopback(hostIP) ? [portName({ protocol, port: hostPort })] : [],
    );
}

function isReachable({ address }: Listener, ownDns: readonly string[]): boolean {
  return !isLoopback(address) && !ownDns.includes(address);
}

function isLoopback(address: string): boolean {
  return address.startsWith('127.') || address === '::1';
}
