/**
 * A BGP session with one router. This side always connects and never listens, so connections cannot collide. After a
 * failure it reconnects with exponential backoff. When the agent exits, it sends no NOTIFICATION, so a router with
 * graceful restart keeps the routes until the agent is back.
 */
import type { Socket } from 'node:net';
import type { IpFamily } from '../../api/meta/address-range.ts';
import { familyOf } from '../../api/meta/address-range.ts';
import { backoffMs } from '../../lib/async/backoff.ts';
import type { Clock } from '../../lib/clock.ts';
import { type BgpPeer, defaultHoldSeconds } from './config.ts';
import {
  BgpError,
  decodeMessages,
  encodeAnnouncements,
  encodeEndOfRoutes,
  encodeNotification,
  encodeOpen,
  encodeWithdrawals,
  keepalive,
  type Message,
  type Open,
} from './messages.ts';
import { explainNotification } from './notifications.ts';

/** The time limit for connecting and receiving the router's OPEN. */
const openLimitMs = 10_000;
const firstRetryMs = 1_000;
const maxRetryMs = 60_000;
/** How long a router that supports graceful restart is asked to keep the routes after the connection breaks. */
const restartSeconds = 120;
const broken = 'the router has closed the connection';
/**
 * The error for a connection that closes before the router's OPEN. The usual cause is missing peer configuration, but
 * some routers also do this for a while after an error.
 */
const unwanted =
  'the router closed the connection before sending OPEN: check that it has this node configured as a peer';
/** The session is closed if a router requests a route refresh while this much data is still unsent. */
const maxUnsentBytes = 2 ** 20;
const holdExpired = 4;
const ceased = { code: 6, deconfigured: 3 } as const;

export interface SessionState {
  readonly isUp: boolean;
  /** Why the session is down. */
  readonly problem?: string | undefined;
}

export interface SessionOptions {
  readonly peer: BgpPeer;
  readonly asn: number;
  readonly routerId: string;
  /**
   * This node's next-hop address for each family. A family is announced only if it has one and the router supports that
   * family.
   */
  readonly nextHops: ReadonlyMap<IpFamily, string>;
  readonly connect: () => Socket;
  onState(state: SessionState): void;
  /** Returns a number in [0, 1), for retry jitter. */
  readonly random: () => number;
  readonly clock: Clock;
}

export class BgpSession {
  readonly #options: SessionOptions;
  /** The addresses to announce. `#announced` holds those that the router has already been sent. */
  #wanted: readonly string[] = [];
  #announced = new Set<string>();
  #socket: Socket | undefined;
  #received: Buffer = Buffer.alloc(0);
  #router: Open | undefined;
  #isUp = false;
  #wasUp = false;
  #failures = 0;
  #stopped = false;
  #cancelRetry: (() => void) | undefined;
  #cancelHold: (() => void) | undefined;
  #cancelKeepalive: (() => void) | undefined;

  constructor(options: SessionOptions) {
    this.#options = options;
    this.#connect();
  }

  announce(addresses: readonly string[]): void {
    this.#wanted = addresses;
    if (this.#isUp) this.#update();
  }

  /**
   * With `isForGood`, sends a Cease NOTIFICATION, so the router withdraws the routes immediately. Otherwise the router
   * may keep them while the agent restarts.
   */
  stop(isForGood: boolean): void {
    this.#stopped = true;
    this.#cancelRetry?.();
    const socket = this.#socket;
    if (isForGood) socket?.write(encodeNotification(ceased.code, ceased.deconfigured));
    this.#disconnect();
  }

  #connect(): void {
    const socket = this.#options.connect();
    this.#socket = socket;
    this.#received = Buffer.alloc(0);
    this.#limit(openLimitMs, () => this.#fail('timed out connecting to the router or waiting for its OPEN message'));
    socket.once('connect', () => socket.write(encodeOpen(this.#open())));
    socket.on('data', (data) => this.#socket === socket && this.#take(data as Buffer));
    const ended = () => this.#socket === socket && this.#fail(this.#router ? broken : unwanted);
    socket.on('error', ({ code, message }: NodeJS.ErrnoException) => {
      if (code === 'ECONNRESET' || code === 'EPIPE') ended();
      else if (this.#socket === socket) this.#fail(message);
    });
    socket.on('close', ended);
  }

  #open(): Open {
    const { peer, asn, routerId, nextHops } = this.#options;
    const { holdSeconds = defaultHoldSeconds } = peer;
    const families = [...nextHops.keys()];
    const hasRestarted = !this.#wasUp;
    return { asn, holdSeconds, routerId, families, hasFourByteAsn: true, restartSeconds, hasRestarted };
  }

  #take(data: Buffer): void {
    try {
      const { messages, rest } = decodeMessages(Buffer.concat([this.#received, data]));
      this.#received = rest;
      for (const message of messages) {
        if (!this.#socket) return;
        this.#handle(message);
      }
    } catch (error) {
      if (!(error instanceof BgpError)) throw error;
      this.#socket?.write(encodeNotification(error.code, error.subcode));
      this.#fail(error.message);
    }
  }

  #handle(message: Message): void {
    if (message.type === 'notification') {
      this.#fail(`the router ended the session: ${explainNotification(message)}`);
      return;
    }
    if (message.type === 'open') {
      if (this.#router) throw new BgpError(5, 0, 'the router sent a second OPEN message');
      this.#router = this.#checked(message.open);
      this.#socket?.write(keepalive);
      this.#keepAlive();
    } else if (!this.#router) throw new BgpError(5, 0, "the router's first message was not an OPEN");
    this.#hold();
    if (message.type === 'keepalive' && !this.#isUp) this.#begin();
    if (message.type === 'refresh') this.#refresh();
  }

  #refresh(): void {
    if (this.#socket && this.#socket.writableLength > maxUnsentBytes) {
      this.#socket.destroy();
      this.#fail('the router keeps requesting a route refresh but does not read the updates');
      return;
    }
    this.#announced.clear();
    this.#update();
  }

  #checked(open: Open): Open {
    const { peer, routerId } = this.#options;
    if (open.asn !== peer.asn)
      throw new BgpError(2, 2, `the router is in autonomous system ${open.asn}, not ${peer.asn}`);
    if (open.routerId === '0.0.0.0' || (open.routerId === routerId && open.asn === this.#options.asn))
      throw new BgpError(2, 3, `the router's identifier ${open.routerId} is invalid or equals this node's`);
    if (open.holdSeconds === 1 || open.holdSeconds === 2)
      throw new BgpError(2, 6, `the router proposes a hold time of ${open.holdSeconds} s, but the minimum is 3 s`);
    return open;
  }

  #begin(): void {
    this.#isUp = true;
    this.#wasUp = true;
    this.#failures = 0;
    this.#announced = new Set();
    this.#options.onState({ isUp: true });
    this.#update();
    for (const family of this.#families()) this.#socket?.write(encodeEndOfRoutes(family));
  }

  #families(): IpFamily[] {
    return [...this.#options.nextHops.keys()].filter((family) => this.#router?.families.includes(family));
  }

  #update(): void {
    const { asn, peer, nextHops } = this.#options;
    const wanted = new Set(this.#wanted);
    for (const family of this.#families()) {
      const isOf = (address: string) => familyOf(address) === family;
      const gone = [...this.#announced].filter((address) => isOf(address) && !wanted.has(address));
      const added = [...wanted].filter((address) => isOf(address) && !this.#announced.has(address));
      const hasFourByteAsn = this.#router!.hasFourByteAsn;
      const path = { nextHop: nextHops.get(family)!, asn, isInternal: asn === peer.asn, hasFourByteAsn };
      for (const part of [...encodeWithdrawals(gone), ...encodeAnnouncements(added, path)]) this.#socket?.write(part);
      for (const address of gone) this.#announced.delete(address);
      for (const address of added) this.#announced.add(address);
    }
  }

  /** Returns the negotiated hold time. 0 disables the hold timer and keepalives. */
  #holdMs(): number {
    const { holdSeconds = defaultHoldSeconds } = this.#options.peer;
    return 1_000 * Math.min(holdSeconds, this.#router!.holdSeconds);
  }

  #hold(): void {
    const holdMs = this.#holdMs();
    this.#cancelHold?.();
    if (holdMs === 0) return;
    this.#limit(holdMs, () => {
      this.#socket?.write(encodeNotification(holdExpired, 0));
      this.#fail(`the router has been silent for ${holdMs / 1_000} s`);
    });
  }

  #limit(ms: number, onEnd: () => void): void {
    this.#cancelHold?.();
    this.#cancelHold = this.#options.clock.setTimer(ms, onEnd);
  }

  #keepAlive(): void {
    const holdMs = this.#holdMs();
    if (holdMs === 0) return;
    this.#cancelKeepalive = this.#options.clock.setTimer(holdMs / 3, () => {
      this.#socket?.write(keepalive);
      this.#keepAlive();
    });
  }

  #fail(problem: string): void {
    const { clock, random, onState } = this.#options;
    this.#disconnect();
    if (this.#stopped) return;
    const pauseMs = backoffMs(this.#failures++, firstRetryMs, maxRetryMs);
    this.#cancelRetry = clock.setTimer(pauseMs * (0.75 + random() / 4), () => this.#connect());
    onState({ isUp: false, problem });
  }

  #disconnect(): void {
    const socket = this.#socket;
    this.#socket = undefined;
    this.#router = undefined;
    this.#isUp = false;
    this.#cancelHold?.();
    this.#cancelKeepalive?.();
    // Flush pending writes before closing.
    socket?.destroySoon();
  }
}
