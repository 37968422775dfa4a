/**
 * Serves the load balancer addresses that are assigned to this node. It adds them to the node's links, so that the
 * kernel responds to ARP and NDP, and announces them, so that neighbors update their caches at once. Each address has a
 * lifetime of seconds and is renewed continually. If the agent dies, the address expires before the masters move it to
 * another node.
 */
import { readFile, rm } from 'node:fs/promises';
import type { Service } from '../../api/generated/types/core-v1.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Logger } from '../../lib/logger.ts';
import { AddressBook } from '../../network/addresses/address-book.ts';
import { type Claim, claimsOf } from '../../network/addresses/claims.ts';
import type { NetworkView } from '../../network/view.ts';
import { AddressGuard } from './addresses/address-guard.ts';
import type { AskNode } from './addresses/ask-node.ts';
import type { openFrameSocket } from './addresses/frame-socket.ts';
import { type HostAddresses, openHostAddresses } from './addresses/host-addresses.ts';
import { type Link, LinkVoice } from './addresses/link-voice.ts';
import { tellNeighbours } from './ip.ts';
import { completeAnnouncerOptions, type ReleasedAnnouncerOptions } from './released-options.ts';

const retryMs = 1_000;
/** The lifetime of each address. It equals the time that the masters wait for a node's heartbeats. */
const lentSeconds = 10;
const renewalMs = 2_000;
/** The delays of the repeated announcements, for neighbors that missed the first. */
const repeatMs = [200, 1_000];

export interface AnnouncerOptions {
  readonly nodeName: string;
  readonly view: NetworkView;
  /** The file in which earlier agent versions recorded their addresses. */
  readonly file: string;
  readonly ask: AskNode;
  /** Requests the current state from a master. */
  askMasters(): void;
  /**
   * Called with true when a link with held addresses has no carrier, so that the masters can move the addresses. Called
   * with false once no such link remains.
   */
  onLinkDown(isDown: boolean): void;
  /** Records an event on the Node. */
  onEvent(type: 'Normal' | 'Warning', reason: string, message: string): void;
  readonly random: () => number;
  readonly clock: Clock;
  readonly logger: Logger;
  /** Overridden in tests. */
  readonly host?: HostAddresses;
  readonly openSocket?: typeof openFrameSocket;
}

/** Returns the sorted load balancer addresses that are assigned to the node. Pure. */
export function heldAddresses(services: Iterable<Service>, nodeName: string): string[] {
  return [...claimsOf(services).values()]
    .filter(({ holder }) => holder === nodeName)
    .map(({ address }) => address)
    .sort();
}

/**
 * Whether a line of `ip monitor` is about an address with the flags `deprecated` and `dynamic`, as each renewal of a
 * load balancer address is.
 */
export function isLentAddress(line: string): boolean {
  return /^\d+: .* deprecated dynamic /.test(line);
}

export class Announcer {
  readonly #options: AnnouncerOptions;
  readonly #unsubscribe: () => void;
  readonly #book: AddressBook;
  readonly #voice: LinkVoice;
  readonly #guard: AddressGuard;
  readonly #host: HostAddresses;
  /** The addresses that this agent has added, with their links. */
  readonly #held = new Map<string, Link>();
  /** The former links of released addresses that may be reclaimed. */
  readonly #left = new Map<string, Link>();
  /**
   * The addresses that a previous agent process may have left on the links: those with the flags `dynamic` and
   * `deprecated`, and those listed in `file`.
   */
  readonly #before = new Map<string, Link>();
  readonly #timers = new Set<() => void>();
  #isTidy = false;
  #running = false;
  #dirty = false;
  #isLinkDown = false;
  #stopped = false;

  constructor(given: ReleasedAnnouncerOptions) {
    const options = completeAnnouncerOptions(given);
    this.#options = options;
    const { nodeName, view, clock, host = openHostAddresses(), openSocket } = options;
    this.#host = host;
    this.#book = new AddressBook(nodeName);
    this.#voice = new LinkVoice({
      clock,
      onClaim: (claim) => this.#guard.heard(claim),
      onGap: () => this.#guard.doubt(),
      ...(openSocket && { open: openSocket }),
    });
    const onChange = () => this.check();
    this.#guard = new AddressGuard({ ...options, book: this.#book, voice: this.#voice, onChange });
    this.#unsubscribe = view.subscribe((changes, complete) => {
      if (!complete || !changes.some(({ resource }) => resource === 'services')) return;
      this.#guard.took(this.#book.give(claimsOf(view.services.values())));
      this.check();
    });
    this.#renewLater();
  }

  /** Reconciles the host's addresses. Call it when the address book or the links change. */
  check(): void {
    this.#dirty = true;
    void this.#run();
  }

  /** Called when other nodes become reachable or unreachable. */
  neighboursChanged(): void {
    this.#guard.doubt();
  }

  /** Called when a master has sent all changes up to this revision. */
  heardMaster(revision: bigint): void {
    this.#guard.heardMaster(Number(revision));
  }

  /** Applies another node's claims, and returns this node's newest claims for the same addresses. */
  answer(claims: readonly Claim[]): Claim[] {
    return this.#guard.answer(claims);
  }

  /**
   * Stops the announcer. The addresses stay in place until they expire, so that traffic continues across an agent
   * restart.
   */
  stop(): void {
    this.#stopped = true;
    this.#unsubscribe();
    this.#guard.stop();
    this.#voice.stop();
    for (const cancel of this.#timers) cancel();
  }

  async #run(): Promise<void> {
    if (this.#running) return;
    this.#running = true;
    while (this.#dirty && !this.#stopped && this.#options.view.complete) {
      this.#dirty = false;
      try {
        await this.#apply(new Set(this.#book.held()));
      } catch (error) {
        this.#options.logger.warn({ err: error }, 'cannot update the load balancer addresses on this node, will retry');
        this.#later(retryMs, () => this.check());
      }
    }
    this.#running = false;
  }

  async #apply(wanted: ReadonlySet<string>): Promise<void> {
    const { logger } = this.#options;
    // Removes unassigned addresses first, because two nodes may be serving them until then.
    const gone = new Map([...this.#held].filter(([address]) => !wanted.has(address)));
    await this.#host.release(gone);
    for (const [address, link] of gone) {
      logger.info({ address }, 'this node no longer serves the load balancer address');
      this.#held.delete(address);
      this.#left.set(address, link);
    }
    if (!this.#isTidy) await this.#tidy(wanted);
    const links = new Map<number, Link>();
    const taken: string[] = [];
    const problems: unknown[] = [];
    for (const address of wanted) {
      const known = this.#held.get(address);
      try {
        const link = (known && links.get(known.ifindex)) ?? (await this.#linkOf(address, known));
        links.set(link.ifindex, link);
        await this.#host.hold(new Map([[address, link]]), lentSeconds);
        this.#held.set(address, link);
        if (known) continue;
        logger.info({ address, dev: link.name }, 'this node serves the load balancer address');
        taken.push(address);
      } catch (error) {
        this.#held.delete(address);
        problems.push(error);
      }
    }
    this.#listen();
    this.#reportLinkDown([...links.values()].some(({ isUp }) => !isUp));
    await this.#announce(taken);
    // Throws the first failure only now, so that one failed address does not block the others.
    if (problems.length > 0) throw problems[0];
  }

  /**
   * Returns the link for an address: its known link, else the link on which a previous agent process left it, else the
   * link that routes to it.
   */
  #linkOf(address: string, known: Link | undefined): Promise<Link> {
    const before = known ?? this.#before.get(address);
    this.#before.delete(address);
    return before ? this.#host.refresh(before) : this.#host.linkTo(address);
  }

  /** Listens for conflicts on the held addresses, and on the addresses that were released as a precaution. */
  #listen(): void {
    const { yielded } = this.#book;
    for (const address of this.#left.keys()) if (!yielded.includes(address)) this.#left.delete(address);
    this.#voice.use(new Map([...this.#left, ...this.#held]));
  }

  async #announce(addresses: readonly string[]): Promise<void> {
    if (addresses.length === 0) return;
    const unsent = this.#voice.announce(addresses);
    // Without a packet socket, the kernel is made to announce all addresses of the link.
    for (const name of new Set(unsent.map((address) => this.#held.get(address)!.name))) await tellNeighbours(name);
    for (const delayMs of repeatMs)
      this.#later(delayMs, () => this.#voice.announce(addresses.filter((address) => this.#held.has(address))));
  }

  #reportLinkDown(isDown: boolean): void {
    if (isDown === this.#isLinkDown) return;
    this.#isLinkDown = isDown;
    this.#options.onLinkDown(isDown);
  }

  #renewLater(): void {
    this.#later(renewalMs, () => {
      this.#renewLater();
      if (this.#held.size > 0) this.check();
    });
  }

  #later(delayMs: number, callback: () => void): void {
    if (this.#stopped) return;
    const cancel = this.#options.clock.setTimer(delayMs, () => {
      this.#timers.delete(cancel);
      callback();
    });
    this.#timers.add(cancel);
  }

  /**
   * Cleans up after previous agent processes. Addresses with a lifetime expire on their own, but earlier versions added
   * permanent ones and recorded them in a file.
   */
  async #tidy(wanted: ReadonlySet<string>): Promise<void> {
    const { file } = this.#options;
    const written = new Set(JSON.parse(await readFile(file, 'utf8').catch(() => '[]')) as string[]);
    const { lent, kept } = await this.#host.present();
    const own = [...lent, ...[...kept].filter(([address]) => written.has(address))];
    await this.#host.release(new Map(own.filter(([address]) => written.has(address) && !wanted.has(address))));
    for (const [address, link] of own) this.#before.set(address, link);
    await rm(file, { force: true });
    this.#isTidy = true;
  }
}
