/**
 * Calls DRA drivers to prepare the ResourceClaims of pods, and to unprepare a claim after its last pod.
 *
 * Invariants: a claim is on disk before its driver is called to prepare it, and stays there until the driver has
 * unprepared it; calls for one claim never overlap; a claim that any pod holds is not unprepared.
 */
import type { Container, ResourceHealth, ResourceStatus } from '../../../api/generated/types/core-v1.ts';
import { KeyedSemaphore } from '../../../lib/async/keyed-semaphore.ts';
import type { WantedPod } from '../../pod/types.ts';
import { Checkpoint } from '../checkpoint.ts';
import type { ManagerOptions } from '../types.ts';
import type { ClaimRef, Driver, PreparedDevice } from './driver.ts';
import { Drivers } from './drivers.ts';
import { type AllocatedClaim, type ClaimUse, claimUses, devicesOfUse, fetchClaims } from './pod-claims.ts';

interface Claim extends AllocatedClaim {
  /** The claim's devices. Undefined until all of the claim's drivers have prepared it. */
  devices?: readonly PreparedDevice[] | undefined;
}

/**
 * Claim UIDs, keyed by the claim's name in the pod's `resourceClaims`, or by a reserved name for the claim for extended
 * resources.
 */
type PodClaims = Readonly<Record<string, string>>;

interface State {
  readonly drivers: readonly string[];
  readonly claims: readonly Claim[];
  /** The claims of each pod, by pod UID. */
  readonly pods: Readonly<Record<string, PodClaims>>;
}

export interface UsedClaim extends ClaimUse {
  readonly claim: ClaimRef;
  readonly devices: readonly PreparedDevice[];
}

export class DynamicResources {
  readonly drivers: Drivers;
  readonly #options: ManagerOptions;
  readonly #checkpoint: Checkpoint<State>;
  readonly #claims = new Map<string, Claim>();
  readonly #pods = new Map<string, PodClaims>();
  /** The claims prepared during this agent process. Earlier preparations may have been lost in a reboot. */
  readonly #prepared = new Set<string>();
  readonly #turns = new KeyedSemaphore();

  constructor(options: ManagerOptions) {
    this.#options = options;
    this.drivers = new Drivers(options, () => this.#checkpoint.save());
    this.#checkpoint = new Checkpoint<State>(options.file, () => ({
      drivers: this.drivers.known,
      claims: [...this.#claims.values()],
      pods: Object.fromEntries(this.#pods),
    }));
  }

  async load(): Promise<void> {
    await this.#checkpoint.load(({ drivers, claims, pods }) => {
      for (const claim of claims) this.#claims.set(claim.uid, claim);
      for (const [uid, own] of Object.entries(pods)) this.#pods.set(uid, own);
      this.drivers.restore(drivers);
    });
    const { problem } = this.#checkpoint;
    if (problem)
      this.#options.logger.error(
        { err: problem },
        'DRA drivers are disabled, because their checkpoint file cannot be read',
      );
  }

  stop(): void {
    this.drivers.stop();
  }

  /** The pods that hold claims, by pod UID. */
  get pods(): ReadonlyMap<string, unknown> {
    return this.#pods;
  }

  async prepare(pod: WantedPod): Promise<void> {
    if (this.#checkpoint.problem) throw this.#checkpoint.problem;
    const byLocalName = await fetchClaims(pod, this.#options.api);
    const fetched = new Map([...byLocalName.values()].map((claim) => [claim.uid, claim]));
    await this.#exclusively([...fetched.keys()], async () => {
      const claims = [...fetched.values()].map((claim) => this.#recordOf(claim));
      const due = claims.filter(({ uid }) => !this.#prepared.has(uid));
      // Looks up the drivers before recording anything, so that a pod whose driver was never installed holds no claim
      // that would block its deletion.
      const batches = this.#byDriver(due);
      for (const claim of claims) this.#claims.set(claim.uid, claim);
      this.#pods.set(pod.metadata.uid, Object.fromEntries([...byLocalName].map(([name, { uid }]) => [name, uid])));
      await this.#checkpoint.save();
      if (due.length === 0) return;
      const results = await callAll(batches, (driver, refs) => driver.prepare(refs));
      for (const claim of due) claim.devices = results.flatMap((byClaim) => byClaim.get(claim.uid) ?? []);
      await this.#checkpoint.save();
      for (const { uid } of due) this.#prepared.add(uid);
    });
  }

  async cdiDevicesFor(pod: WantedPod, container: Container): Promise<string[]> {
    if (claimUses(pod, container).length === 0) return [];
    const own = this.#pods.get(pod.metadata.uid);
    // Prepares the claims if they have not been prepared: the pod's sandbox may have been created by an agent version
    // without DRA support.
    if (!own || Object.values(own).some((uid) => !this.#claims.get(uid)?.devices)) await this.prepare(pod);
    return this.used(pod, container).flatMap(({ devices }) => devices.flatMap(({ cdiDevices }) => cdiDevices));
  }

  async release(podUid: string): Promise<void> {
    const own = this.#pods.get(podUid);
    if (!own) return;
    const uids = [...new Set(Object.values(own))];
    await this.#exclusively(uids, async () => {
      const shared = new Set([...this.#pods].flatMap(([uid, claims]) => (uid === podUid ? [] : Object.values(claims))));
      const unused = uids.flatMap((uid) => (shared.has(uid) ? [] : (this.#claims.get(uid) ?? [])));
      const batches = this.#byDriver(unused);
      // Even if the call fails, the claims must be prepared again for a later pod.
      for (const { uid } of unused) this.#prepared.delete(uid);
      await callAll(batches, (driver, refs) => driver.unprepare(refs));
      for (const { uid } of unused) this.#claims.delete(uid);
      this.#pods.delete(podUid);
    });
    this.#options.onChange();
    // Only logs a failed write, so that a full disk does not block the pod's deletion. The stale entry is harmless,
    // because the next agent process releases it again.
    await this.#checkpoint
      .save()
      .catch((err) => this.#options.logger.warn({ err }, 'cannot write the device checkpoint'));
  }

  used(pod: WantedPod, container: Container): UsedClaim[] {
    const own = new Map(Object.entries(this.#pods.get(pod.metadata.uid) ?? {}));
    return claimUses(pod, container).flatMap((use) => {
      const claim = this.#claims.get(own.get(use.localName) ?? '');
      return claim?.devices ? { ...use, claim, devices: devicesOfUse(claim.devices, use) } : [];
    });
  }

  healthOf(pod: WantedPod, container: Container): ResourceStatus[] {
    return this.used(pod, container).flatMap(({ statusName, devices }) => {
      const byId = new Map<string, ResourceHealth>();
      for (const { driver, pool, device, cdiDevices } of devices) {
        const resourceID = cdiDevices[0] ?? `${driver}/${pool}/${device}`;
        const health = this.drivers.find(driver)?.health.of(pool, device) ?? { health: 'Unknown' };
        // Several devices can share a CDI name. The entry is then unhealthy if any of them is.
        if (!byId.has(resourceID) || health.health === 'Unhealthy') byId.set(resourceID, { resourceID, ...health });
      }
      return byId.size > 0 ? { name: statusName, resources: [...byId.values()] } : [];
    });
  }

  /** @throws Error while a force-deleted pod still holds the claim's earlier devices */
  #recordOf(claim: AllocatedClaim): Claim {
    const known = this.#claims.get(claim.uid) ?? claim;
    if (known.allocation === claim.allocation) return known;
    throw new Error(`ResourceClaim "${claim.name}" is still prepared with other devices, for a pod that is stopping`);
  }

  /** @throws Error when a driver is not connected */
  #byDriver(claims: readonly Claim[]): Map<Driver, ClaimRef[]> {
    const batches = new Map<Driver, ClaimRef[]>();
    for (const { namespace, name, uid, drivers } of claims) {
      for (const driver of drivers.map((one) => this.drivers.get(one)))
        batches.set(driver, [...(batches.get(driver) ?? []), { namespace, name, uid }]);
    }
    return batches;
  }

  /** Locks the claims in sorted order, so that two pods cannot deadlock. */
  #exclusively(claimUids: readonly string[], work: () => Promise<void>): Promise<void> {
    const [first, ...rest] = claimUids.toSorted();
    return first === undefined ? work() : this.#turns.run(first, () => this.#exclusively(rest, work));
  }
}

/** Waits for all calls even if one fails, so that none is in flight when the claims are unlocked. */
async function callAll<T>(
  batches: ReadonlyMap<Driver, ClaimRef[]>,
  call: (driver: Driver, claims: ClaimRef[]) => Promise<T>,
): Promise<T[]> {
  const drivers = [...batches.keys()];
  const outcomes = await Promise.allSettled([...batches].map(([driver, claims]) => call(driver, claims)));
  return outcomes.map((outcome, index) => {
    if (outcome.status === 'fulfilled') return outcome.value;
    throw new Error(`DRA driver ${drivers[index]!.name}: ${outcome.reason.message}`);
  });
}
