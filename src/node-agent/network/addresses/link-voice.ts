/**
 * Announces load balancer addresses and listens for conflicts on their links, with ARP for IPv4 and neighbor discovery
 * for IPv6.
 */
import { isIPv6 } from 'node:net';
import type { Clock } from '../../../lib/clock.ts';
import { announcement, etherTypes, type LinkClaim, probe, readClaim } from '../../../network/addresses/link-frames.ts';
import { type FrameSocket, openFrameSocket } from './frame-socket.ts';

const listenMs = 50;
/** A longer gap between two polls means that the host or process was paused. */
const gapMs = 1_000;

export interface Link {
  readonly name: string;
  readonly ifindex: number;
  readonly mac: string;
  /** Whether the link has a carrier. */
  readonly isUp: boolean;
}

export interface LinkVoiceOptions {
  readonly clock: Clock;
  /** Called when another host uses one of this node's addresses. Frames can be forged, so this is only a hint. */
  onClaim(claim: LinkClaim): void;
  /** Called after a pause, during which frames may have been missed. */
  onGap(): void;
  /** Overridden in tests. */
  readonly open?: typeof openFrameSocket;
}

export class LinkVoice {
  readonly #options: LinkVoiceOptions;
  readonly #sockets = new Map<string, FrameSocket | undefined>();
  #links: ReadonlyMap<string, Link> = new Map();
  #cancelTimer: (() => void) | undefined;
  #listenedMs = 0;

  constructor(options: LinkVoiceOptions) {
    this.#options = options;
  }

  /** Sets the addresses to announce and monitor, each with its link. */
  use(links: ReadonlyMap<string, Link>): void {
    this.#links = links;
    const keys = new Set([...links].map(([address, link]) => keyOf(address, link)));
    for (const [key, socket] of this.#sockets) {
      if (keys.has(key)) continue;
      socket?.close();
      this.#sockets.delete(key);
    }
    for (const [address, link] of links) {
      const key = keyOf(address, link);
      if (!this.#sockets.has(key))
        this.#sockets.set(key, (this.#options.open ?? openFrameSocket)(link, typeOf(address)));
    }
    if (this.#sockets.size === 0) this.stop();
    else if (!this.#cancelTimer) this.#listenLater();
  }

  /**
   * Announces the addresses. Returns those that could not be announced, because they have no known link or no packet
   * socket.
   */
  announce(addresses: Iterable<string>): string[] {
    return this.#send(addresses, announcement);
  }

  /** Sends a probe for each address. Any reply is reported through `onClaim`. */
  probe(addresses: Iterable<string>): void {
    this.#send(addresses, probe);
  }

  stop(): void {
    this.#cancelTimer?.();
    this.#cancelTimer = undefined;
    for (const socket of this.#sockets.values()) socket?.close();
    this.#sockets.clear();
  }

  #send(addresses: Iterable<string>, frame: typeof announcement): string[] {
    const unsent: string[] = [];
    for (const address of addresses) {
      const link = this.#links.get(address);
      const socket = link && this.#sockets.get(keyOf(address, link));
      if (socket) socket.send(frame(address, link.mac));
      else unsent.push(address);
    }
    return unsent;
  }

  #listenLater(): void {
    const { clock, onGap } = this.#options;
    this.#listenedMs = clock.monotonicMs();
    this.#cancelTimer = clock.setTimer(listenMs, () => {
      const hasGap = clock.monotonicMs() - this.#listenedMs > gapMs;
      this.#listenLater();
      this.#listen();
      if (hasGap) onGap();
    });
  }

  #listen(): void {
    for (const socket of this.#sockets.values()) {
      for (const frame of socket?.receive() ?? []) {
        const claim = readClaim(frame);
        if (claim && this.#links.has(claim.address)) this.#options.onClaim(claim);
      }
    }
  }
}

function typeOf(address: string): number {
  return isIPv6(address) ? etherTypes.ipv6 : etherTypes.arp;
}

function keyOf(address: string, { ifindex, mac }: Link): string {
  return `${typeOf(address)} ${ifindex} ${mac}`;
}
