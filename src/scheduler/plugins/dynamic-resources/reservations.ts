/**
 * Reserves devices between a pod's scheduling decision and its binding. It records them in memory, writes them to the
 * claims, and waits until the devices are ready.
 */
import type { Pod } from '../../../api/generated/types/core-v1.ts';
import type { AllocationResult, ResourceClaim } from '../../../api/generated/types/resource-v1.ts';
import { timestampOf } from '../../../api/meta/timestamp.ts';
import { resources } from '../../../api/types.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Placement } from '../../framework/plugin.ts';
import type { PodInfo } from '../../types.ts';
import { bindingState } from './binding-conditions.ts';
import { type ClaimClient, deleteExtendedClaims, writeExtendedStatus } from './claim-writes.ts';
import type { ExtendedClaim } from './extended-claim.ts';
import type { KnownDevices } from './known-devices.ts';

export interface DeviceBinder {
  readonly known: KnownDevices;
  readonly client: ClaimClient;
  readonly clock: Clock;
  podOf(key: string): Pod | undefined;
  /** Whether the pod with this UID is pending for this scheduler and is not being bound. */
  isUnplaced(key: string, uid: string): boolean;
  /** Records an event on the pod. */
  record(key: string, type: 'Normal' | 'Warning', reason: string, message: string): void;
  /** Reports the failure of a background write. */
  failed(error: unknown): void;
}

export interface Decided {
  /** The claims that are already allocated. */
  readonly allocated: readonly ResourceClaim[];
  readonly waiting: readonly ResourceClaim[];
  readonly extended: ExtendedClaim | undefined;
  /** One allocation for each claim in `waiting`, then one for `extended`. */
  readonly allocations: readonly AllocationResult[];
}

interface Reservation {
  readonly claims: ResourceClaim[];
  readonly extended: (ExtendedClaim & { readonly allocation: AllocationResult; release(): void }) | undefined;
}

export class Reservations {
  readonly #binder: DeviceBinder;
  readonly #timeoutMs: number;
  /** `#reserved` and `#deleting` are keyed by pod UID. */
  readonly #reserved = new Map<string, Reservation | 'gone'>();
  readonly #deleting = new Map<string, Promise<void>>();

  constructor(binder: DeviceBinder, bindingTimeoutMs: number) {
    this.#binder = binder;
    this.#timeoutMs = bindingTimeoutMs;
  }

  has({ uid }: PodInfo): boolean {
    return this.#reserved.has(uid);
  }

  /**
   * Reserves the decided devices in memory. An undefined `decided` means that the pod's claims can no longer be
   * satisfied on the node, so `write` will fail.
   */
  reserve(pod: PodInfo, decided: Decided | undefined): void {
    if (!decided) {
      this.#reserved.set(pod.uid, 'gone');
      return;
    }
    const { known, clock } = this.#binder;
    const { allocated, waiting } = decided;
    const allocations = decided.allocations.map((one) => ({ ...one, allocationTimestamp: timestampOf(clock.nowMs()) }));
    for (const claim of allocated) known.promise(claim, claim.status!.allocation!, pod);
    for (const [index, claim] of waiting.entries()) known.promise(claim, allocations[index]!, pod);
    const allocation = allocations[waiting.length];
    const extended = decided.extended &&
      allocation && { ...decided.extended, allocation, release: known.hold(allocation) };
    this.#reserved.set(pod.uid, { claims: [...allocated, ...waiting], extended });
  }

  withdraw(pod: PodInfo): void {
    const reservation = this.#reserved.get(pod.uid);
    this.#reserved.delete(pod.uid);
    if (!reservation || reservation === 'gone') return;
    for (const claim of reservation.claims) this.#binder.known.withdraw(claim, pod);
    reservation.extended?.release();
  }

  /**
   * Writes the reservations to the pod's claims, and resolves when the pod may be bound.
   *
   * @throws Error if, for example, a write fails or a device does not become ready
   */
  async write(placement: Placement): Promise<void> {
    const { pod } = placement;
    const reservation = this.#reserved.get(pod.uid);
    if (!reservation) return;
    if (reservation === 'gone') throw new Error("the pod's devices are no longer available on the chosen node");
    try {
      await this.deleteLeftovers(pod);
      await this.#createExtended(pod, reservation);
      const { known, client } = this.#binder;
      const written = await Promise.all(reservation.claims.map((claim) => known.keep(claim, client)));
      await this.#awaitBindingConditions(placement, written);
      await this.#nameExtended(pod, reservation);
    } catch (error) {
      const message = `running PreBind plugin "DynamicResources": ${(error as Error).message}`;
      this.#binder.record(pod.key, 'Warning', 'FailedScheduling', message);
      throw error;
    }
    this.withdraw(pod);
  }

  /**
   * Deletes the pod's existing claims for extended resources. An earlier attempt, perhaps by another leader, may have
   * left one that holds devices.
   */
  async deleteLeftovers(pod: PodInfo): Promise<void> {
    const { known, client } = this.#binder;
    if (pod.shape.extendedRequests.length === 0) return;
    const leftovers = known.extendedClaimsOf(pod.uid);
    if (leftovers.length > 0 && !this.#deleting.has(pod.uid)) {
      const deleting = deleteExtendedClaims(client, pod, leftovers).finally(() => this.#deleting.delete(pod.uid));
      this.#deleting.set(pod.uid, deleting);
    }
    await this.#deleting.get(pod.uid);
  }

  async #createExtended(pod: PodInfo, { claims, extended }: Reservation): Promise<void> {
    if (!extended) return;
    const claim = await this.#binder.client.create(resources.resourceClaims, extended.claim);
    this.#binder.known.promise(claim, extended.allocation, pod);
    claims.push(claim);
  }

  async #nameExtended(pod: PodInfo, { claims, extended }: Reservation): Promise<void> {
    if (!extended) return;
    const { initContainers = [], containers } = this.#binder.podOf(pod.key)?.spec ?? {};
    if (!containers) throw new Error('the pod no longer exists');
    const names = [...initContainers, ...containers].map(({ name }) => name);
    await writeExtendedStatus(this.#binder.client, pod, {
      resourceClaimName: claims.at(-1)!.metadata!.name!,
      requestMappings: extended.mappings.map(({ container, ...rest }) => ({
        containerName: names[container]!,
        ...rest,
      })),
    });
  }

  async #awaitBindingConditions({ pod, nodeName }: Placement, written: readonly ResourceClaim[]): Promise<void> {
    const { known, clock } = this.#binder;
    const startedMs = clock.nowMs();
    for (let isFirst = true; ; isFirst = false) {
      const waits = written.flatMap((one) => {
        const claim = known.latest(one);
        if (!claim?.status?.allocation) throw new Error(`claim ${one.metadata?.name} got deallocated in the meantime`);
        const state = bindingState(claim, clock.nowMs(), this.#timeoutMs);
        if (state.type === 'failed') throw new Error(state.message);
        return state.type === 'pending' ? [state.leftMs] : [];
      });
      if (waits.length === 0) return;
      // An allocation without a timestamp never times out, so the wait is bounded from its own start too.
      const leftMs = Math.min(...waits, startedMs + this.#timeoutMs - clock.nowMs());
      if (leftMs <= 0) throw new Error('device binding timeout');
      const message = `waiting for binding conditions for device on node ${nodeName}`;
      if (isFirst) this.#binder.record(pod.key, 'Normal', 'BindingConditionsPending', message);
      await known.nextChange(written, leftMs);
    }
  }
}
