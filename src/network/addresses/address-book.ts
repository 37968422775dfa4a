/**
 * Tracks which addresses this node holds. The masters assign them through the {@link NetworkView}. Nodes also relay
 * assignments to each other, because the masters may be unable to reach the node that loses an address. Pure: the
 * caller passes the time.
 *
 * Invariants:
 * - Only the masters can give this node an address. A peer can only take one away, with a claim that outranks the
 *   current one.
 * - Without new information, nothing changes or expires.
 */
import { type Claim, outranks } from './claims.ts';

/** A peer's claim is dropped if a master still has not confirmed it this long after it arrived. */
const refutedMs = 10_000;

interface PeerClaim {
  readonly claim: Claim;
  readonly atMs: number;
}

export class AddressBook {
  readonly #nodeName: string;
  #assigned: ReadonlyMap<string, Claim> = new Map();
  readonly #peerClaims = new Map<string, PeerClaim>();
  /** Addresses given up because another host claims them on the link and no master was reachable. */
  readonly #yielded = new Set<string>();

  constructor(nodeName: string) {
    this.#nodeName = nodeName;
  }

  /** Returns the addresses that this node holds, sorted. */
  held(): string[] {
    return [...this.#assigned.keys()].filter((address) => this.isHeld(address)).sort();
  }

  isHeld(address: string): boolean {
    return this.isOurs(address) && !this.#yielded.has(address);
  }

  /** Whether the newest claim assigns the address to this node, even if it is currently yielded. */
  isOurs(address: string): boolean {
    return this.#assigned.get(address)?.holder === this.#nodeName && this.newest(address)?.holder === this.#nodeName;
  }

  newest(address: string): Claim | undefined {
    const given = this.#assigned.get(address);
    const told = this.#peerClaims.get(address)?.claim;
    return told && (!given || outranks(told, given)) ? told : given;
  }

  /** Applies the masters' assignments. Returns the previous holder of each address that moved to this node. */
  give(given: ReadonlyMap<string, Claim>): Map<string, string> {
    const former = new Map<string, string>();
    for (const [address, { holder }] of given) {
      const before = this.newest(address)?.holder;
      if (holder === this.#nodeName && before !== undefined && before !== holder) former.set(address, before);
    }
    this.#assigned = given;
    for (const address of this.#yielded) if (!this.isOurs(address)) this.#yielded.delete(address);
    return former;
  }

  /**
   * Applies claims relayed by peers. A claim is kept only if the masters have assigned its address to this node and it
   * outranks the newest known claim.
   */
  tell(claims: readonly Claim[], nowMs: number): void {
    for (const claim of claims) {
      const isGiven = this.#assigned.get(claim.address)?.holder === this.#nodeName;
      if (isGiven && outranks(claim, this.newest(claim.address)!))
        this.#peerClaims.set(claim.address, { claim, atMs: nowMs });
    }
  }

  /**
   * Records that this node is in sync with a master up to `revision`. Drops peer claims that this revision covers or
   * that stayed unconfirmed too long.
   */
  heardMaster(revision: number, nowMs: number): void {
    for (const [address, { claim, atMs }] of this.#peerClaims)
      if (claim.revision <= revision || nowMs - atMs >= refutedMs) this.#peerClaims.delete(address);
  }

  yield(address: string): void {
    this.#yielded.add(address);
  }

  get yielded(): readonly string[] {
    return [...this.#yielded];
  }

  reclaim(address: string): void {
    this.#yielded.delete(address);
  }
}
