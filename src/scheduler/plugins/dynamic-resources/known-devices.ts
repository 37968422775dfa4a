/**
 * The scheduler's cache of claims, slices and classes, plus its promises: allocations that it has decided but the
 * informer does not show yet. Invariant: a promised device counts as taken until its claim shows the allocation, or
 * certainly never will.
 *
 * The informers start with the first pod that has a claim or an extended resource. Most clusters have none, and older
 * API servers lack these kinds.
 */
import type {
  AllocationResult,
  DeviceClass,
  DeviceTaintRule,
  ResourceClaim,
  ResourceClaimConsumerReference,
  ResourceSlice,
} from '../../../api/generated/types/resource-v1.ts';
import { classesByResource, extendedClaimOwner } from '../../../api/meta/class-resources.ts';
import { consumersOf, isReservedFor } from '../../../api/meta/device-claims.ts';
import { deviceTaintRules, TaintRules } from '../../../api/meta/device-taints.ts';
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
import { DevicePools, type NodeDevices } from './pools.ts';
import { DeviceUsage } from './usage.ts';

/**
 * Called with the namespace/name of a changed claim, or with undefined if a device may have become available to any
 * claim.
 */
export type DevicesChanged = (claim: string | undefined) => void;

/** How long a write with an unknown outcome may still take effect. */
const unknownOutcomeMs = 60_000;

interface Promised {
  /** The claim as it was when the allocation was decided, or after the last write. */
  claim: ResourceClaim;
  readonly allocation: AllocationResult;
  /** The pods that are being bound, by UID. */
  readonly consumers: Map<string, ResourceClaimConsumerReference>;
  /** The number of writes that are in flight, or whose outcome is unknown and may still take effect. */
  open: number;
  writing: Promise<unknown>;
}

interface Informers {
  readonly claims: Informer<ResourceClaim>;
  readonly slices: Informer<ResourceSlice>;
  readonly classes: Informer<DeviceClass>;
  readonly rules: Informer<DeviceTaintRule>;
}

export class KnownDevices implements DeviceView {
  /** The device usage of both stored allocations and those that are decided but not stored yet. */
  readonly usage = new DeviceUsage();
  readonly #set: InformerSet;
  readonly #clock: Clock;
  readonly #changed: DevicesChanged;
  #informers: Informers | undefined;
  readonly #pools = new DevicePools();
  /** `#rules` and `#classesByResource` are rebuilt on first use after a change. */
  #rules: TaintRules | undefined;
  #classesByResource: ReadonlyMap<string, string> | undefined;
  /** The callbacks that wait for a claim's next change, by claim UID. */
  readonly #watchers = new Map<string, Set<() => void>>();
  /** `#counted` and `#promised` are keyed by claim UID. */
  readonly #counted = new Map<string, AllocationResult>();
  readonly #promised = new Map<string, Promised>();
  /**
   * The decided allocations that only wait for the informer to show their new claim. Any change of a claim checks them
   * again.
   */
  readonly #unseen = new Set<Promised>();
  #awaited: Promise<void> | undefined;

  constructor(informers: InformerSet, clock: Clock, changed: DevicesChanged) {
    this.#set = informers;
    this.#clock = clock;
    this.#changed = changed;
  }

  /** @deprecated Use {@link usage}. */
  isTaken(id: string): boolean {
    return this.usage.isUsed(id);
  }

  /** Starts the informers, unless they are running. */
  follow(): void {
    if (this.#informers) return;
    const claims = this.#set.of<ResourceClaim>(resources.resourceClaims).optional();
    const slices = this.#set.of<ResourceSlice>(resources.resourceSlices).optional();
    const classes = this.#set.of<DeviceClass>(resources.deviceClasses).optional();
    const rules = this.#set.of<DeviceTaintRule>(deviceTaintRules).optional();
    this.#informers = { claims, slices, classes, rules };
    claims.addIndexer('extended-owner', (claim) => [extendedClaimOwner(claim)?.uid ?? []].flat());
    const classChanged = () => {
      this.#classesByResource = undefined;
    };
    classes.addHandler({ add: classChanged, update: classChanged, delete: classChanged });
    const ruleChanged = (rule: DeviceTaintRule, old?: DeviceTaintRule) => {
      if (old && old.metadata?.generation === rule.metadata?.generation) return;
      this.#rules = undefined;
      this.#changed(undefined);
    };
    rules.addHandler({ add: ruleChanged, update: ruleChanged, delete: ruleChanged });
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

  /** Whether all informers have synced. If not, a change is signaled once they have. */
  get isKnown(): boolean {
    if (this.#all.length > 0 && this.#all.every(({ hasSynced }) => hasSynced)) return true;
    this.#awaited ??= this.synced.then(() => {
      this.#awaited = undefined;
      this.#changed(undefined);
    });
    return false;
  }

  /** Resolves to false if the informers stop before they sync. */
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

  classOf(resource: string): string | undefined {
    this.#classesByResource ??= classesByResource(this.#informers?.classes.list() ?? []);
    return this.#classesByResource.get(resource);
  }

  get rules(): TaintRules {
    this.#rules ??= new TaintRules(this.#informers?.rules.list());
    return this.#rules;
  }

  /** The claims that were created for the extended resources of the pod. */
  extendedClaimsOf(podUid: string): ResourceClaim[] {
    return this.#informers?.claims.byIndex('extended-owner', podUid) ?? [];
  }

  /** Returns the newer of `written` and the informer's version, or undefined if the claim has since been deleted. */
  latest(written: ResourceClaim): ResourceClaim | undefined {
    const { claims } = this.#informers!;
    const shown = claims.get(keyOf(written));
    if (shown && uidOf(shown) === uidOf(written)) return revisionOf(shown) < revisionOf(written) ? written : shown;
    return claims.revision < revisionOf(written) ? written : undefined;
  }

  /** Resolves when one of the claims changes, or after `timeoutMs`. */
  async nextChange(claims: readonly ResourceClaim[], timeoutMs: number): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>();
    const cancel = this.#clock.setTimer(timeoutMs, resolve);
    const uids = claims.map(uidOf);
    for (const uid of uids) this.#watchers.set(uid, (this.#watchers.get(uid) ?? new Set()).add(resolve));
    await promise;
    cancel();
    for (const uid of uids) {
      this.#watchers.get(uid)?.delete(resolve);
      if (this.#watchers.get(uid)?.size === 0) this.#watchers.delete(uid);
    }
  }

  /**
   * Counts the devices of a claim that is not created yet. The returned function releases them, and must be called
   * exactly once.
   */
  hold(allocation: AllocationResult): () => void {
    this.usage.count(allocation, 1);
    return () => {
      if (this.usage.count(allocation, -1)) this.#changed(undefined);
    };
  }

  isPromised(claim: ResourceClaim): boolean {
    return this.#promised.has(uidOf(claim));
  }

  /** Records that the claim has, or will get, this allocation, and that the pod will use it. */
  promise(claim: ResourceClaim, allocation: AllocationResult, { name, uid }: PodInfo): void {
    let promised = this.#promised.get(uidOf(claim));
    if (!promised) {
      promised = { claim, allocation, consumers: new Map(), open: 0, writing: Promise.resolve() };
      this.#promised.set(uidOf(claim), promised);
      this.usage.count(allocation, 1);
    }
    promised.consumers.set(uid, { resource: 'pods', name, uid });
  }

  /**
   * Writes the promised allocation and consumers, and resolves to the written claim. Writes to one claim run in turn,
   * and each includes all pods promised so far.
   *
   * @throws Error if the write fails
   */
  async keep(claim: ResourceClaim, client: ClaimClient): Promise<ResourceClaim> {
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
      return promised.claim;
    } catch (error) {
      const isRefused = error instanceof ApiError && error.code < 500;
      this.#clock.setTimer(isRefused ? 0 : unknownOutcomeMs, done);
      throw error;
    }
  }

  /**
   * Removes the pod from the consumers of the claim's promised allocation, because its reservation is stored or its
   * placement was abandoned.
   */
  withdraw(claim: ResourceClaim, { uid }: PodInfo): void {
    const promised = this.#promised.get(uidOf(claim));
    if (promised?.consumers.delete(uid)) this.#settle(promised);
  }

  /**
   * Forgets a promised allocation once it has no consumers or open writes, and the informer has caught up with its
   * claim.
   */
  #settle(promised: Promised): void {
    const { claim, allocation, consumers, open } = promised;
    if (consumers.size > 0 || open > 0 || this.#promised.get(uidOf(claim)) !== promised) return;
    const { claims } = this.#informers!;
    const shown = claims.get(keyOf(claim));
    const isShown = shown !== undefined && uidOf(shown) === uidOf(claim);
    if ((isShown ? revisionOf(shown) : claims.revision) < revisionOf(claim)) {
      // The informer never shows a new claim that is deleted before a relist. To avoid holding its devices forever,
      // check this promised allocation again whenever any claim changes.
      if (!isShown) this.#unseen.add(promised);
      return;
    }
    this.#promised.delete(uidOf(claim));
    this.#changed(this.usage.count(allocation, -1) ? undefined : keyOf(claim));
  }

  #claimChanged(old: ResourceClaim | undefined, claim: ResourceClaim | undefined): void {
    const either = (claim ?? old)!;
    // Subtract the allocation that was counted, because a deleted claim's final state may differ from it.
    const counted = this.#counted.get(uidOf(either));
    if (claim?.status?.allocation) this.#counted.set(uidOf(claim), claim.status.allocation);
    else this.#counted.delete(uidOf(either));
    this.usage.count(claim?.status?.allocation, 1);
    this.#changed(this.usage.count(counted, -1) ? undefined : keyOf(either));
    const promised = this.#promised.get(uidOf(either));
    if (promised) this.#settle(promised);
    for (const unseen of [...this.#unseen]) if (this.#unseen.delete(unseen)) this.#settle(unseen);
    for (const wake of this.#watchers.get(uidOf(either)) ?? []) wake();
  }
}

const uidOf = ({ metadata }: ResourceClaim) => metadata?.uid ?? '';
const revisionOf = ({ metadata }: ResourceClaim) => Number(metadata?.resourceVersion ?? 0);
