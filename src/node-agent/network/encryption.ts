/**
 * Manages the encryption of pod traffic on one node. {@link PodNetwork} calls it, never concurrently.
 *
 * Once on, encryption stays on until a master reports `none`. The key directory records this across restarts, and a
 * master that does not send the setting changes nothing. The guard, an nftables table that blocks unencrypted pod
 * traffic, is installed before any step that can fail.
 */
import { writeFile } from 'node:fs/promises';
import type { Node } from '../../api/generated/types/core-v1.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { mergeRanges } from '../../network/firewall/merge-ranges.ts';
import type { Nftables } from '../../network/nftables/index.ts';
import { type PodNetworkPlan, podRanges } from '../../network/pods/plan.ts';
import { isIPv6Range } from '../../network/range.ts';
import type { NetworkView } from '../../network/view.ts';
import { configureDevice, createDevice, removeDevices } from '../../network/wireguard/device.ts';
import { guardTable, guardTableName } from '../../network/wireguard/guard.ts';
import { KeyStore } from '../../network/wireguard/keys.ts';
import { deviceName, publicKeyAnnotation, rotateAnnotation } from '../../network/wireguard/names.ts';
import {
  hostRange,
  otherNodeAddresses,
  planPeers,
  protectedRanges,
  publicKeyOf,
} from '../../network/wireguard/peers.ts';
import { routeToNodes } from '../../network/wireguard/routing.ts';
import type { EncryptionStatus } from '../../network/wireguard/status.ts';
import { type IpLink, ipBatch } from './ip.ts';

const publishRetryMs = 2_000;
const keyCheckMs = 3_600_000;
const maxReportedProblems = 20;
const looseReversePath = '2';

export interface EncryptionOptions {
  readonly nodeName: string;
  readonly keyDir: string;
  readonly view: NetworkView;
  readonly nftables: Nftables;
  /**
   * Resolves when a master has sent the full state. Until then the cached view may be older than the WireGuard device's
   * configuration.
   */
  readonly live: Promise<void>;
  /** Merges annotations into this node's Node. Null removes one. */
  annotate(annotations: Record<string, string | null>): Promise<unknown>;
  /** Requests another reconciliation. */
  onDue(): void;
  onEvent(type: 'Normal' | 'Warning', reason: string, message: string): void;
  readonly clock: Clock;
  readonly logger: Logger;
}

export class Encryption {
  readonly device: string;
  readonly #options: EncryptionOptions;
  readonly #keys: KeyStore;
  readonly #guarded = Promise.withResolvers<void>();
  #isLive = false;
  #isRemoved = false;
  #isPublishing = false;
  #isStopped = false;
  #publicKey: string | undefined;
  #error: string | undefined;
  #problems: readonly string[] = [];
  #cancelTimer: (() => void) | undefined;
  #stopWaiting: (() => void) | undefined;

  constructor(options: EncryptionOptions) {
    this.#options = options;
    this.device = deviceName(options.keyDir);
    this.#keys = new KeyStore(options.keyDir);
    if (!this.#keys.exists) this.#guarded.resolve();
    void options.live.then(() => {
      this.#isLive = true;
      options.onDue();
    });
  }

  get isOn(): boolean {
    const mode = this.#options.view.encryption?.mode;
    if (mode === undefined || (mode === 'none' && !this.#isLive)) return this.#keys.exists;
    return mode !== 'none';
  }

  /**
   * Resolves when pods may start: encryption is off, or the nftables guard is installed. The CNI configuration alone is
   * not enough, because after a reboot it exists before the guard does.
   */
  get guarded(): Promise<void> {
    return this.#guarded.promise;
  }

  get status(): EncryptionStatus {
    if (!this.isOn) return { isOn: false, problems: [] };
    return { isOn: true, error: this.#error, problems: this.#problems.slice(0, maxReportedProblems) };
  }

  /**
   * Installs the nftables guard and configures the WireGuard device and routes. `plan` is undefined while the node has
   * no pod CIDR; only the guard is installed then. @throws Error when the key, device or routes cannot be set up, or
   * the agent is stopping
   */
  async apply(plan: PodNetworkPlan | undefined, links: readonly IpLink[]): Promise<void> {
    const { nodeName, view, nftables } = this.#options;
    const { device } = this;
    const nodes = [...view.nodes.values()];
    const reserved = protectedRanges(nodes, view.encryption?.clusterRanges ?? []);
    const ownRanges = mergeRanges(podRanges(view.nodes.get(nodeName)));
    const routing = { device, ownRanges, nodeAddresses: otherNodeAddresses(nodeName, nodes, reserved) };
    this.#isRemoved = false;
    await new Promise<void>((resolve) => {
      // Lets `stop` end this wait, because a table that the kernel rejects is retried forever.
      this.#stopWaiting = resolve;
      if (this.#isStopped) resolve();
      else void nftables.set(guardTable({ ...routing, protectedRanges: reserved })).then(resolve);
    });
    if (this.#isStopped) throw new Error('the agent is stopping');
    this.#guarded.resolve();
    if (!plan) return;
    const link = links.find(({ ifname }) => ifname === device);
    try {
      // Leaves a previous agent's device unchanged until a master has sent its state, because the device may have newer
      // keys and peers than the cached view.
      const isAdopted = !this.#isLive && this.#publicKey === undefined && link !== undefined;
      if (!isAdopted) {
        await this.#connect(plan, link, nodes);
        await routeToNodes(routing);
      }
      this.#error = undefined;
    } catch (error) {
      const { message } = error as Error;
      if (message !== this.#error)
        this.#options.onEvent('Warning', 'WireGuardFailed', `pod traffic to other nodes may be dropped: ${message}`);
      this.#error = message;
      throw error;
    }
  }

  /**
   * Removes the device, guard and keys, but only after a live master has sent the encryption settings. Called while
   * encryption is off.
   */
  async remove(): Promise<void> {
    const { view, nodeName, nftables } = this.#options;
    this.#guarded.resolve();
    if (view.encryption === undefined || !this.#isLive) return;
    if (publicKeyOf(view.nodes.get(nodeName)) !== undefined) this.#publish(null);
    if (this.#isRemoved) return;
    await removeDevices();
    await nftables.remove('inet', guardTableName);
    await this.#keys.remove();
    this.#publicKey = undefined;
    this.#isRemoved = true;
  }

  /** Stops the timers. The WireGuard device, its sessions and the nftables guard stay in place. */
  stop(): void {
    this.#isStopped = true;
    this.#stopWaiting?.();
    this.#cancelTimer?.();
  }

  async #connect(plan: PodNetworkPlan, link: IpLink | undefined, nodes: readonly Node[]): Promise<void> {
    const { nodeName, view, clock, logger, onEvent } = this.#options;
    const own = view.nodes.get(nodeName);
    const published = publicKeyOf(own);
    const isRotationRequested = this.#isLive && own?.metadata?.annotations?.[rotateAnnotation] !== undefined;
    const { current, toPublish } = await this.#keys.reconcile({ published, isRotationRequested, nowMs: clock.nowMs() });
    if (!link) logger.info({ device: this.device, by: await createDevice(this.device) }, 'WireGuard device created');
    await this.#bringUp(plan, link);
    const clusterRanges = view.encryption?.clusterRanges ?? [];
    const { peers, problems } = planPeers({ nodeName, nodes, clusterRanges, routes: plan.routes });
    if (problems.join() !== this.#problems.join() && problems.length > 0)
      logger.warn({ problems: problems.slice(0, maxReportedProblems) }, 'pod traffic to some nodes is dropped');
    this.#problems = problems;
    await configureDevice(this.device, { publicKey: current, keyFile: this.#keys.file, peers });
    if (this.#publicKey !== undefined && this.#publicKey !== current)
      onEvent('Normal', 'WireGuardKeyRotated', `the node's WireGuard public key is now ${current}`);
    this.#publicKey = current;
    if (this.#isLive && (toPublish !== published || isRotationRequested)) this.#publish(toPublish);
    else this.#dueIn(keyCheckMs);
  }

  async #bringUp({ mtu, ranges }: PodNetworkPlan, link: IpLink | undefined): Promise<void> {
    const { device } = this;
    // Sets loose reverse path filtering. Replies to Service traffic that was routed by packet mark arrive on this
    // device, but the route to their source without the mark uses another link.
    await writeFile(`/proc/sys/net/ipv4/conf/${device}/rp_filter`, looseReversePath);
    const present = new Set(link?.addr_info?.map(({ local }) => local));
    const commands = [
      ...(link?.mtu === mtu && link.flags?.includes('UP') ? [] : [`link set ${device} mtu ${mtu} up`]),
      ...ranges
        .map((range) => range.split('/')[0]!)
        .filter((address) => !present.has(address))
        .map((it) => `address replace ${hostRange(it)} dev ${device}${isIPv6Range(it) ? ' nodad' : ''}`),
    ];
    if (commands.length > 0) await ipBatch(commands);
  }

  /** Publishes in the background, so that the pod network is not blocked while no master is reachable. */
  #publish(key: string | null): void {
    if (this.#isPublishing) return;
    this.#isPublishing = true;
    void this.#options
      .annotate({ [publicKeyAnnotation]: key, [rotateAnnotation]: null })
      .catch((error: unknown) =>
        this.#options.logger.warn({ err: error }, 'cannot update the WireGuard key annotation on the Node, will retry'),
      )
      .finally(() => {
        this.#isPublishing = false;
        this.#dueIn(publishRetryMs);
      });
  }

  #dueIn(delayMs: number): void {
    this.#cancelTimer?.();
    if (!this.#isStopped) this.#cancelTimer = this.#options.clock.setTimer(delayMs, this.#options.onDue);
  }
}
