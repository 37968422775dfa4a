/**
 * Keeps the masquerade table, which also holds the copy of the host port rules. They share a table so that whatever
 * replaces or removes it, such as an older agent, leaves no rule that points to a former pod.
 */
import { isIPv6 } from 'node:net';
import { isDeepStrictEqual } from 'node:util';
import type { Clock } from '../../lib/clock.ts';
import type { Nftables, Table } from '../../network/nftables/index.ts';
import { parsePresent } from '../../network/nftables/present.ts';
import { type HostPort, hostPortsChain, servedPorts, withHostPorts } from '../../network/pods/host-ports.ts';
import { masqueradeTableName } from '../../network/pods/masquerade.ts';
import type { StaleFlows } from '../../network/services/planner.ts';

/** How long the host port rules of the previous agent process are kept while the pods are not known. */
const maxHoldMs = 15_000;

export class MasqueradeTable {
  readonly #nftables: Pick<Nftables, 'set' | 'list' | 'remove'>;
  readonly #clock: Clock;
  #base: Table | undefined;
  #ports: readonly HostPort[] = [];
  #cancelHold: (() => void) | undefined;

  constructor(nftables: Pick<Nftables, 'set' | 'list' | 'remove'>, clock: Clock) {
    this.#nftables = nftables;
    this.#clock = clock;
  }

  /** Call it first. If the kernel has host port rules, the table stays as it is until the pods' ports are known. */
  async start(): Promise<void> {
    // If nft does not work, the first update of the table reports that.
    const json = await this.#nftables.list('inet', masqueradeTableName).catch(() => undefined);
    if (json !== undefined && parsePresent(json).chains.has(hostPortsChain))
      this.#cancelHold = this.#clock.setTimer(maxHoldMs, () => this.#release());
  }

  /** Sets the masquerading rules. */
  set(base: Table): void {
    this.#base = base;
    this.#apply();
  }

  setHostPorts(ports: readonly HostPort[], isComplete: boolean): void {
    const hasChanged = !isDeepStrictEqual(ports, this.#ports);
    this.#ports = ports;
    if (this.#cancelHold && isComplete) this.#release();
    else if (hasChanged) this.#apply();
  }

  /** Returns the UDP flows to host ports that may have begun without translation while the table was missing. */
  untranslatedFlows(nodeAddresses: readonly string[]): StaleFlows[] {
    const udp = servedPorts(this.#ports).filter(({ protocol }) => protocol === 'UDP');
    return udp.flatMap(({ hostIp, hostPort, podIp, containerPort }) =>
      (hostIp === '' ? nodeAddresses : [hostIp])
        .filter((address) => isIPv6(address) === isIPv6(podIp))
        .map((address) => ({
          family: isIPv6(podIp) ? 'ipv6' : 'ipv4',
          kind: 'external',
          front: `${address} . udp . ${hostPort}`,
          kept: [`${podIp} . ${containerPort}`],
          wasEmpty: true,
        })),
    );
  }

  async remove(): Promise<void> {
    this.#base = undefined;
    await this.#nftables.remove('inet', masqueradeTableName);
  }

  stop(): void {
    this.#cancelHold?.();
  }

  #release(): void {
    this.#cancelHold?.();
    this.#cancelHold = undefined;
    this.#apply();
  }

  #apply(): void {
    if (this.#base && !this.#cancelHold) void this.#nftables.set(withHostPorts(this.#base, this.#ports));
  }
}
