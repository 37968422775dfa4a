/**
 * One session with a router. This side always opens the connection and never listens, so two connections cannot collide. After an end it tries again, with
 * growing pauses. When the agent ends, the connection just breaks: a router that knows graceful restart keeps the routes for the next agent.
 */
import type { Socket } from 'node:net';
import type { IpFamily } from '../../api/meta/address-range.ts';
import { familyOf } from '../../api/meta/address-range.ts';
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

/** Without an answer of the router. */
const openLimitMs = 10_000;
const firstRetryMs = 1_000;
const maxRetryMs = 60_000;
/** How long a router keeps the routes of an agent that is restarted. */
const restartSeconds = 120;
const broken = 'the router has closed the connection';
/** Some also do so for a while after an error. */
const unwanted = 'the router closes connections of this node at once: it must know the node as a peer';
/** A router that asks for the routes again while this much waits for it does not read. */
const maxUnsentBytes = 2 ** 20;
const holdExpired = 4;
const ceased = { code: 6, deconfigured: 3 } as const;

export interface SessionState {
  readonly isUp: boolean;
  /** Why it is not up. */
  readonly problem?: string | undefined;
}

export interface SessionOptions {
  readonly peer: BgpPeer;
  readonly asn: number;
  readonly routerId: string;
  /** Of this node, by family: where packets to announced addresses are to go. What has none is not announced. */
  readonly nextHops: ReadonlyMap<IpFamily, string>;
  readonly connect: () => Socket;
  onState(state: SessionState): void;
  /** From 0 to 1. */
  readonly random: () => number;
  readonly clock: Clock;
}

export class BgpSession {
  readonly #options: SessionOptions;
  /** Addresses that should be announced, and those that the router knows of. */
  #wanted: readonly string[] = [];
  #told = new Set<string>();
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

  /** `isForGood`: the router forgets the routes at once. Else it may keep them for the next agent. */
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
    this.#limit(openLimitMs, () => this.#fail('the router does not answer'));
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
      this.#fail(`the router refuses: ${explainNotification(message)}`);
      return;
    }
    if (message.type === 'open') {
      if (this.#router) throw new BgpError(5, 0, 'the router opens the session twice');
      this.#router = this.#checked(message.open);
      this.#socket?.write(keepalive);
      this.#keepAlive();
    } else if (!this.#router) throw new BgpError(5, 0, 'the router does not begin with an OPEN');
    this.#hold();
    if (message.type === 'keepalive' && !this.#isUp) this.#begin();
    if (message.type === 'refresh') this.#refresh();
  }

  #refresh(): void {
    if (this.#socket && this.#socket.writableLength > maxUnsentBytes) {
      this.#socket.destroy();
      this.#fail('the router keeps asking for routes and does not read them');
      return;
    }
    this.#told.clear();
    this.#update();
  }

  #checked(open: Open): Open {
    const { peer, routerId } = this.#options;
    if (open.asn !== peer.asn)
      throw new BgpError(2, 2, `the router is of the autonomous system ${open.asn}, not ${peer.asn}`);
    if (open.routerId === '0.0.0.0' || (open.routerId === routerId && open.asn === this.#options.asn))
      throw new BgpError(2, 3, `the router's identifier is ${open.routerId}, which cannot be`);
    if (open.holdSeconds === 1 || open.holdSeconds === 2)
      throw new BgpError(2, 6, `the router wants to hear from this node every ${open.holdSeconds} s`);
    return open;
  }

  #begin(): void {
    this.#isUp = true;
    this.#wasUp = true;
    this.#failures = 0;
    this.#told = new Set();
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
      const gone = [...this.#told].filter((address) => isOf(address) && !wanted.has(address));
      const added = [...wanted].filter((address) => isOf(address) && !this.#told.has(address));
      const hasFourByteAsn = this.#router!.hasFourByteAsn;
      const path = { nextHop: nextHops.get(family)!, asn, isInternal: asn === peer.asn, hasFourByteAsn };
      for (const part of [...encodeWithdrawals(gone), ...encodeAnnouncements(added, path)]) this.#socket?.write(part);
      for (const address of gone) this.#told.delete(address);
      for (const address of added) this.#told.add(address);
    }
  }

  /** 0: neither side demands to hear from the other. */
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
    const pauseMs = Math.min(maxRetryMs, firstRetryMs * 2 ** Math.min(this.#failures++, 10));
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
    // What was written last still goes out.
    socket?.destroySoon();
  }
}
