/**
 * Resolves conflicts in which two nodes serve the same load balancer address. A node that takes over an address
 * notifies the previous holder until it responds, and announces the address on the link meanwhile. A node that sees
 * another host use its address queries other nodes, and if necessary the masters, for a newer assignment. Link traffic
 * alone proves nothing, because any host can forge it.
 */

import { sleep } from '../../../lib/async/sleep.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { AddressBook } from '../../../network/addresses/address-book.ts';
import type { Claim } from '../../../network/addresses/claims.ts';
import type { LinkClaim } from '../../../network/addresses/link-frames.ts';
import { type Neighbour, neighbourOf, Ring } from '../../../network/neighbours.ts';
import type { NetworkView } from '../../../network/view.ts';
import type { AskNode } from './ask-node.ts';
import type { LinkVoice } from './link-voice.ts';

/** The interval at which the previous holder is notified, until it responds. */
const tellMs = 300;
/**
 * The delay before a conflict is investigated. The masters notify all nodes at once, but the new holder's announcement
 * can arrive slightly earlier.
 */
const settleMs = 40;
/**
 * The maximum number of addresses announced per round of notifications. Omitting the rest is safe, because a node that
 * sees one conflict checks all its addresses.
 */
const maxAnnounced = 256;
const askLimitMs = 300;
const tellLimitMs = 600;
/**
 * A previous holder that has not responded for this long is notified less often, and only one of its addresses is
 * announced. When it sees that conflict, it checks its other addresses too.
 */
const longMs = 60_000;
const longTellMs = 3_000;
/**
 * If no node has responded to a query within this time, the nodes are probably unreachable, and the masters are queried
 * as well.
 */
const quickMs = 100;
const pollMs = 20;
const maxAsked = 6;
/**
 * A conflict is attributed to a host outside the cluster if it persists this long after other nodes or a master
 * confirmed this node's assignment.
 */
const foreignMs = 2_000;
/** DEFEND_INTERVAL of RFC 5227: an address is defended at most once in this time, to avoid an endless exchange. */
const defendMs = 10_000;
/**
 * An address that was released as a precaution is probed at this interval. If it is still assigned to this node, it is
 * reclaimed after `quietLooks` probes without a conflict, or as soon as a node or master responds.
 */
const lookMs = 1_000;
const quietLooks = 3;

export interface AddressGuardOptions {
  readonly nodeName: string;
  readonly book: AddressBook;
  readonly view: NetworkView;
  readonly ask: AskNode;
  readonly voice: Pick<LinkVoice, 'announce' | 'probe'>;
  /** Requests the current state from a master. {@link AddressGuard.heardMaster} is called when it arrives. */
  askMasters(): void;
  /** Called when the set of addresses that this node serves changes. */
  onChange(): void;
  /** Records an event on the Node. */
  onEvent(type: 'Normal' | 'Warning', reason: string, message: string): void;
  readonly random: () => number;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Former {
  readonly addresses: Set<string>;
  sinceMs: number;
  /** When the node was last notified. */
  toldMs: number;
  isTelling: boolean;
}

interface Dispute {
  /**
   * When this conflict was first resolved in this node's favor. Reset when the address is defended or the conflict
   * pauses for `foreignMs`.
   */
  oursSinceMs: number | undefined;
  heardMs: number;
  /** The conflict is not investigated again before this time. */
  quietUntilMs: number;
  /** The MAC address of the conflicting host. */
  mac: string;
}

export class AddressGuard {
  readonly #options: AddressGuardOptions;
  /** The previous holders of our addresses that have not acknowledged the takeover, by node name. */
  readonly #former = new Map<string, Former>();
  readonly #disputes = new Map<string, Dispute>();
  /** For each released address, the number of probes since another host was last seen using it. */
  readonly #quiet = new Map<string, number>();
  /** The addresses whose conflicts are to be resolved next. */
  readonly #disputed = new Set<string>();
  #isSettling = false;
  #masterUpdates = 0;
  #masterUpdatesAtYield = 0;
  #cancelNotify: (() => void) | undefined;
  #cancelProbe: (() => void) | undefined;
  #stopped = false;

  constructor(options: AddressGuardOptions) {
    this.#options = options;
  }

  /** Called when the masters move addresses to this node. `former` maps each address to its previous holder. */
  took(former: ReadonlyMap<string, string>): void {
    const nowMs = this.#options.clock.monotonicMs();
    for (const [address, name] of former) {
      const node = this.#former.get(name) ?? { addresses: new Set(), sinceMs: 0, toldMs: 0, isTelling: false };
      node.addresses.add(address);
      node.sinceMs = nowMs;
      this.#former.set(name, node);
    }
    if (this.#former.size > 0 && !this.#cancelNotify) this.#notifyFormerHolders();
  }

  /** Called when another host is seen using an address of this node. */
  heard({ address, mac }: LinkClaim): void {
    const { book, clock } = this.#options;
    this.#quiet.delete(address);
    if (!book.isHeld(address)) return;
    const nowMs = clock.monotonicMs();
    const dispute = this.#disputes.get(address) ?? { mac, oursSinceMs: undefined, heardMs: nowMs, quietUntilMs: nowMs };
    this.#disputes.set(address, dispute);
    if (nowMs - dispute.heardMs > foreignMs) dispute.oursSinceMs = undefined;
    dispute.heardMs = nowMs;
    dispute.mac = mac;
    if (nowMs >= dispute.quietUntilMs) this.#disputed.add(address);
    if (this.#disputed.size > 0 && !this.#isSettling) void this.#settle();
  }

  /**
   * Checks the held addresses with other nodes, because this node was isolated or paused and its state may be stale.
   */
  doubt(): void {
    const held = this.#options.book.held();
    if (held.length > 0 && !this.#stopped) void this.#queryNodes(held);
  }

  /** Called when a master has sent its state up to `revision`. */
  heardMaster(revision: number): void {
    const { book, clock } = this.#options;
    this.#masterUpdates++;
    this.#changed(() => book.heardMaster(revision, clock.monotonicMs()));
  }

  /** Applies another node's claims, and returns this node's newest claims for the same addresses. */
  answer(claims: readonly Claim[]): Claim[] {
    this.#take(claims);
    return claims.flatMap(({ address }) => this.#options.book.newest(address) ?? []);
  }

  stop(): void {
    this.#stopped = true;
    this.#cancelNotify?.();
    this.#cancelProbe?.();
  }

  #take(claims: readonly Claim[]): void {
    const { book, clock } = this.#options;
    this.#changed(() => book.tell(claims, clock.monotonicMs()));
  }

  #changed(change: () => void): void {
    const { book, onChange } = this.#options;
    const before = book.held().join();
    change();
    if (book.held().join() !== before) onChange();
  }

  #notifyFormerHolders(): void {
    const { book, voice, view, clock } = this.#options;
    const announced: string[] = [];
    const nowMs = clock.monotonicMs();
    for (const [name, former] of this.#former) {
      const { addresses, sinceMs, toldMs, isTelling } = former;
      const node = view.nodes.get(name);
      for (const address of addresses) if (!book.isOurs(address)) addresses.delete(address);
      if (!node || addresses.size === 0) {
        this.#former.delete(name);
        continue;
      }
      const isLong = nowMs - sinceMs > longMs;
      announced.push(...[...addresses].slice(0, isLong ? 1 : undefined));
      const place = neighbourOf(node);
      if (place && !isTelling && (!isLong || nowMs - toldMs >= longTellMs)) void this.#notifyNode(place, former);
    }
    voice.announce(announced.slice(0, maxAnnounced));
    this.#cancelNotify =
      this.#former.size > 0 && !this.#stopped ? clock.setTimer(tellMs, () => this.#notifyFormerHolders()) : undefined;
  }

  async #notifyNode(node: Neighbour, former: Former): Promise<void> {
    const { book, ask, clock, logger } = this.#options;
    const addresses = [...former.addresses];
    former.isTelling = true;
    former.toldMs = clock.monotonicMs();
    const answer = await ask(node, newestOf(book, addresses), tellLimitMs);
    former.isTelling = false;
    if (!answer || this.#stopped) return;
    this.#take(answer);
    for (const address of addresses) former.addresses.delete(address);
    logger.info(
      { node: node.name, addresses },
      'the node that previously served these load balancer addresses acknowledged the takeover',
    );
  }

  /** Determines which node owns the disputed addresses. More conflicts may be added while it waits. */
  async #settle(): Promise<void> {
    const { clock, book, view, nodeName } = this.#options;
    this.#isSettling = true;
    await sleep(settleMs, { clock });
    const isKnown = [...this.#disputed].some((address) => book.isHeld(address)) && (await this.#queryNodesAndMasters());
    this.#isSettling = false;
    const isAlone = [...view.nodes.keys()].every((name) => name === nodeName);
    const disputed = [...this.#disputed].filter((address) => book.isHeld(address));
    this.#disputed.clear();
    for (const address of this.#disputes.keys()) if (!book.isHeld(address)) this.#disputes.delete(address);
    if (this.#stopped) return;
    if (isKnown || isAlone) for (const address of disputed) this.#handleConfirmedConflict(address);
    else if (disputed.length > 0) this.#yield(disputed);
  }

  /**
   * Queries other nodes, and also the masters if no node responds within `quickMs`. Returns whether any responded, and
   * so would have reported a newer assignment.
   */
  async #queryNodesAndMasters(): Promise<boolean> {
    const { clock, book, askMasters } = this.#options;
    const wordsBefore = this.#masterUpdates;
    const untilMs = clock.monotonicMs() + askLimitMs;
    const cancelMasters = clock.setTimer(quickMs, askMasters);
    // Checks all held addresses, because a host that uses one of them may use others too.
    const answers = await this.#queryNodes(book.held(), cancelMasters);
    while (answers === 0 && this.#masterUpdates === wordsBefore && clock.monotonicMs() < untilMs)
      await sleep(pollMs, { clock });
    return answers > 0 || this.#masterUpdates > wordsBefore;
  }

  #yield(addresses: readonly string[]): void {
    const { book, clock, logger } = this.#options;
    logger.warn(
      { addresses },
      'releasing these load balancer addresses: another host uses them, and no node or master responded to confirm the assignment',
    );
    this.#changed(() => {
      for (const address of addresses) book.yield(address);
    });
    for (const address of addresses) this.#quiet.set(address, 0);
    this.#masterUpdatesAtYield = this.#masterUpdates;
    this.#cancelProbe ??= clock.setTimer(lookMs, () => void this.#probeReleased());
  }

  /**
   * Handles a conflict over an address that was confirmed as ours. The other nodes may be lagging, so the check is
   * repeated for a while before the address is defended.
   */
  #handleConfirmedConflict(address: string): void {
    const { voice, clock } = this.#options;
    const dispute = this.#disputes.get(address)!;
    const nowMs = clock.monotonicMs();
    dispute.oursSinceMs ??= nowMs;
    if (nowMs - dispute.oursSinceMs >= foreignMs) {
      dispute.oursSinceMs = undefined;
      dispute.quietUntilMs = nowMs + defendMs;
      this.#defend(address, dispute.mac);
      return;
    }
    dispute.quietUntilMs = nowMs + tellMs;
    clock.setTimer(tellMs, () => !this.#stopped && voice.probe([address]));
  }

  /** Exchanges claims with a few other nodes, and returns how many responded. */
  async #queryNodes(addresses: readonly string[], onAnswer?: () => void): Promise<number> {
    const { book, ask } = this.#options;
    const claims = newestOf(book, addresses);
    const answers = await Promise.all(
      this.#others().map(async (node) => {
        const answer = await ask(node, claims, askLimitMs);
        if (answer) onAnswer?.();
        if (answer && !this.#stopped) this.#take(answer);
        return answer !== undefined;
      }),
    );
    return answers.filter(Boolean).length;
  }

  /**
   * Returns the nodes to query: this node's neighbors in the probing ring, plus some random nodes, because the
   * neighbors may be isolated too.
   */
  #others(): Neighbour[] {
    const { view, nodeName, random } = this.#options;
    const known = new Map<string, Neighbour>();
    for (const node of view.nodes.values()) {
      const place = neighbourOf(node);
      if (place && place.name !== nodeName) known.set(place.name, place);
    }
    const chosen = new Set(new Ring([...known.keys(), nodeName]).watched(nodeName));
    const rest = [...known.keys()].filter((name) => !chosen.has(name));
    while (rest.length > 0 && chosen.size < maxAsked)
      chosen.add(rest.splice(Math.floor(random() * rest.length), 1)[0]!);
    return [...chosen].map((name) => known.get(name)!);
  }

  #defend(address: string, mac: string): void {
    const { voice, logger, onEvent } = this.#options;
    voice.announce([address]);
    logger.warn({ address, mac }, 'a host outside the cluster uses a load balancer address that this node serves');
    const advice = 'remove the address from that host or from network.loadBalancerPools';
    onEvent(
      'Warning',
      'AddressInUse',
      `the host with MAC address ${mac} uses ${address}, which this node also serves as a load balancer address: ${advice}`,
    );
  }

  /**
   * Probes the addresses that were released as a precaution. Reclaims those that are still ours once a node or master
   * responds, or the conflict has ceased.
   */
  async #probeReleased(): Promise<void> {
    const { book, voice, clock, logger, askMasters } = this.#options;
    const { yielded } = book;
    voice.probe(yielded);
    if (this.#masterUpdates === this.#masterUpdatesAtYield) askMasters();
    const answers = yielded.length > 0 ? await this.#queryNodes(yielded) : 0;
    const isKnown = answers > 0 || this.#masterUpdates > this.#masterUpdatesAtYield;
    for (const address of yielded) {
      const looks = (this.#quiet.get(address) ?? 0) + 1;
      this.#quiet.set(address, looks);
      if (!isKnown && looks <= quietLooks) continue;
      this.#quiet.delete(address);
      if (book.isOurs(address))
        logger.info({ address }, 'reclaiming the load balancer address: it is still assigned to this node');
      this.#changed(() => book.reclaim(address));
    }
    this.#cancelProbe =
      book.yielded.length > 0 && !this.#stopped ? clock.setTimer(lookMs, () => void this.#probeReleased()) : undefined;
  }
}

function newestOf(book: AddressBook, addresses: Iterable<string>): Claim[] {
  return [...addresses].flatMap((address) => book.newest(address) ?? []);
}
