/**
 * Claims, slices and classes as the scheduler knows them, with what it has promised and the informer does not show yet.
 * Invariant: a device that is promised counts as taken until its claim shows it, or it is sure that it never will.
 *
 * Nothing is watched before the first pod with a claim: most clusters have none, and older API servers not the kinds.
 */
import type {
  AllocationResult,
  DeviceClass,
  ResourceClaim,
  ResourceClaimConsumerReference,
  ResourceSlice,
} from '../../../api/generated/types/resource-v1.ts';
import { consumersOf, isReservedFor } from '../../../api/meta/device-claims.ts';
import type { SelectableNode } from '../../../api/meta/node-selector.ts';
import { ApiError } from '../../../api/status.ts';
import { resources, type TypedObject } from '../../../api/types.ts';
import type { Informer } from '../../../client/informer.ts';
import type { InformerSet } from '../../../client/informer-set.ts';
import { keyOf } from '../../../client/object-cache.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { PodInfo } from '../../types.ts';
import { type ClaimClient, writeReservation } from './claim-writes.ts';
import type { DeviceView } from './device-view.ts';
import { DevicePools, type NodeDevices, takenBy } from './pools.ts';

/** Told of a claim that has changed, by namespace/name; undefined: there may be another device for anybody. */
export type DevicesChanged = (claim: string | undefined) => void;

/** A write without an answer may still be done for so long. */
const doubtMs = 60_000;

interface Promised {
  /** As it was when the promise was made, or was last written. */
  claim: ResourceClaim;
  readonly allocation: AllocationResult;
  /** Pods on their way to a node, by uid. */
  readonly consumers: Map<string, ResourceClaimConsumerReference>;
  /** Writes that are under way, or of which nobody knows. */
  open: number;
  writing: Promise<unknown>;
}

interface Informers {
  readonly claims: Informer<ResourceClaim>;
  readonly slices: Informer<ResourceSlice>;
  readonly classes: Informer<DeviceClass>;
}

export class KnownDevices implements DeviceView {
  readonly #set: InformerSet;
  readonly #clock: Clock;
  readonly #changed: DevicesChanged;
  #informers: Informers | undefined;
  readonly #pools = new DevicePools();
  /** By how many claims and promises. */
  readonly #taken = new Map<string, number>();
  /** Both by the claim's uid. */
  readonly #counted = new Map<string, AllocationResult>();
  readonly #promised = new Map<string, Promised>();
  #awaited: Promise<void> | undefined;

  constructor(informers: InformerSet, clock: Clock, changed: DevicesChanged) {
    this.#set = informers;
    this.#clock = clock;
    this.#changed = changed;
  }

  /** Begins to watch, unless it does. */
  follow(): void {
    if (this.#informers) return;
    const claims = this.#set.of<ResourceClaim>(resources.resourceClaims);
    const slices = this.#set.of<ResourceSlice>(resources.resourceSlices);
    const classes = this.#set.of<DeviceClass>(resources.deviceClasses);
    this.#informers = { claims, slices, classes };
    claims.addHandler({
      add: (claim) => this.#claimChanged(undefined, claim),
      update: (claim, old) => this.#claimChanged(old, claim),
      delete: (claim) => this.#claimChanged(claim, undefined),
    });
    const anybody = () => this.#changed(undefined);
    slices.addHandler({
      add: (slice) => this.#pools.add(slice),
      update: (slice, old) => {
        this.#pools.delete(old);
        this.#pools.add(slice);
      },
      delete: (slice) => this.#pools.delete(slice),
    });
    for (const informer of [slices, classes]) informer.addHandler({ add: anybody, update: anybody, delete: anybody });
  }

  /** Who is told no hears of a change once all is known. */
  get isKnown(): boolean {
    if (this.#all.length > 0 && this.#all.every(({ hasSynced }) => hasSynced)) return true;
    this.#awaited ??= this.synced.then(() => {
      this.#awaited = undefined;
      this.#changed(undefined);
    });
    return false;
  }

  /** False: the informers have ended. */
  get synced(): Promise<boolean> {
    return Promise.all(this.#all.map(({ synced }) => synced)).then((all) => all.every(Boolean));
  }

  get #all(): readonly Pick<Informer<TypedObject>, 'synced' | 'hasSynced'>[] {
    return Object.values(this.#informers ?? {});
  }

  claim(key: string): ResourceClaim | undefined {
    const claim = this.#informers?.claims.get(key);
    const promised = claim && this.#promised.get(uidOf(claim));
    if (!promised) return claim;
    const written = revisionOf(promised.claim) > revisionOf(claim) ? promised.claim : claim;
    const coming = [...promised.consumers.values()].filter(({ uid }) => !isReservedFor(written, uid));
    const allocation = written.status?.allocation ?? promised.allocation;
    return { ...written, status: { ...written.status, allocation, reservedFor: [...consumersOf(written), ...coming] } };
  }

  deviceClass(name: string): DeviceClass | undefined {
    return this.#informers?.classes.get(name);
  }

  on(node: SelectableNode): NodeDevices {
    return this.#pools.on(node);
  }

  isTaken(id: string): boolean {
    return this.#taken.has(id);
  }

  isPromised(claim: ResourceClaim): boolean {
    return this.#promised.has(uidOf(claim));
  }

  /** The claim has these devices, or is to get them, and the pod is to use it. */
  promise(claim: ResourceClaim, allocation: AllocationResult, { name, uid }: PodInfo): void {
    let promised = this.#promised.get(uidOf(claim));
    if (!promised) {
      promised = { claim, allocation, consumers: new Map(), open: 0, writing: Promise.resolve() };
      this.#promised.set(uidOf(claim), promised);
      this.#count(allocation, 1);
    }
    promised.consumers.set(uid, { resource: 'pods', name, uid });
  }

  /** Writes what was promised. Pods that share a claim share its writes, too. @throws Error */
  async keep(claim: ResourceClaim, client: ClaimClient): Promise<void> {
    const promised = this.#promised.get(uidOf(claim))!;
    const write = async () => {
      const { allocation, consumers } = promised;
      promised.claim = await writeReservation(client, promised.claim, allocation, [...consumers.values()]);
    };
    const done = () => {
      promised.open--;
      this.#settle(promised);
    };
    promised.open++;
    promised.writing = promised.writing.then(write, write);
    try {
      await promised.writing;
      done();
    } catch (error) {
      const isRefused = error instanceof ApiError && error.code < 500;
      this.#clock.setTimer(isRefused ? 0 : doubtMs, done);
      throw error;
    }
  }

  /** The claim names the pod by now, or the pod does not come. */
  withdraw(claim: ResourceClaim, { uid }: PodInfo): void {
    const promised = this.#promised.get(uidOf(claim));
    if (promised?.consumers.delete(uid)) this.#settle(promised);
  }

  /** Ends a promise that nobody needs any more. */
  #settle(promised: Promised): void {
    const { claim, allocation, consumers, open } = promised;
    const shown = this.#informers!.claims.get(keyOf(claim));
    const isBehind = shown && uidOf(shown) === uidOf(claim) && revisionOf(shown) < revisionOf(claim);
    if (consumers.size > 0 || open > 0 || isBehind) return;
    this.#promised.delete(uidOf(claim));
    this.#changed(this.#count(allocation, -1) ? undefined : keyOf(claim));
  }

  #claimChanged(old: ResourceClaim | undefined, claim: ResourceClaim | undefined): void {
    const either = (claim ?? old)!;
    // The last state of one that is gone may be newer than what was counted.
    const counted = this.#counted.get(uidOf(either));
    if (claim?.status?.allocation) this.#counted.set(uidOf(claim), claim.status.allocation);
    else this.#counted.delete(uidOf(either));
    this.#count(claim?.status?.allocation, 1);
    this.#changed(this.#count(counted, -1) ? undefined : keyOf(either));
    const promised = this.#promised.get(uidOf(either));
    if (promised) this.#settle(promised);
  }

  /** True if that has freed a device. */
  #count(allocation: AllocationResult | undefined, change: 1 | -1): boolean {
    let hasFreed = false;
    for (const id of takenBy(allocation)) {
      const count = (this.#taken.get(id) ?? 0) + change;
      if (count > 0) this.#taken.set(id, count);
      else hasFreed = this.#taken.delete(id) || hasFreed;
    }
    return hasFreed;
  }
}

const uidOf = ({ metadata }: ResourceClaim) => metadata?.uid ?? '';
const revisionOf = ({ metadata }: ResourceClaim) => Number(metadata?.resourceVersion ?? 0);
