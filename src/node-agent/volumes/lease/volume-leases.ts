/**
 * Enforces the node's volume lease (src/volume-lease) on pods that have claims, all of which can fail over when the
 * node is lost. Such pods start only while a master grants the lease, and stop before it expires. The state is written
 * to disk before anything is mounted, for the next agent process and for the watchdog.
 */
import { mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { uptime } from 'node:os';
import { join } from 'node:path';
import type { Pod } from '../../../api/generated/types/core-v1.ts';
import { claimNameOf } from '../../../api/meta/pod-claims.ts';
import { resources } from '../../../api/types.ts';
import type { Clock } from '../../../lib/clock.ts';
import type { Logger } from '../../../lib/logger.ts';
import type { LeaseAnswer, LeaseAsk } from '../../../volume-lease/answer.ts';
import type { HeldLeaseState } from '../../../volume-lease/held-lease.ts';
import { PodLeases } from '../../../volume-lease/pod-leases.ts';
import { isLeased, killEarlyMs, leaseMs, leavesLostNode } from '../../../volume-lease/terms.ts';
import type { PodObjects } from '../../pod/env.ts';
import type { WantedPod } from '../../pod/types.ts';
import type { NodeApi } from '../../session/node-api.ts';
import { startWatchdog } from './watchdog.ts';

export interface VolumeLeasesOptions {
  readonly folder: string;
  /** Returns the cgroup directory that contains all processes of the pod. */
  cgroupOf(pod: WantedPod): string;
  /** Returns the directories below which the pod's volumes are mounted. */
  mountsOf(podUid: string): readonly string[];
  readonly clock: Clock;
  readonly logger: Logger;
  /** Returns the time since boot, including suspend. Default: the host's uptime. */
  readonly uptimeMs?: () => number;
  /** Default: the host's boot ID. */
  readonly bootId?: string;
  readonly watch?: typeof startWatchdog;
}

/** The parts of the agent that the lease logic uses. */
export interface LeaseSurroundings {
  readonly api: NodeApi;
  /** Requests the lease from the masters immediately. */
  ask(): void;
  /** Called when the pod may run again, or must stop. */
  changed(podUid: string): void;
}

const LOOK_MS = 1_000;
/** How long a pod waits for the lease. This is generous, because a master normally responds within milliseconds. */
const GRANT_TIMEOUT_MS = 5_000;

export class VolumeLeases {
  readonly #options: VolumeLeasesOptions;
  readonly #uptimeMs: () => number;
  readonly #bootId: string;
  readonly #leases: PodLeases;
  /** The pods that a master has confirmed, under the current lease, as still assigned to this node. */
  readonly #confirmed = new Set<string>();
  readonly #waiting = new Set<() => void>();
  #around: LeaseSurroundings | undefined;
  #areOffered = false;
  #wasUsable = false;
  #isWatched = false;
  #cancelCheck: (() => void) | undefined;
  #isStopped = false;

  constructor(options: VolumeLeasesOptions) {
    this.#options = options;
    // The kernel's uptime keeps counting during suspend, and `performance.now` does not.
    this.#uptimeMs = options.uptimeMs ?? (() => uptime() * 1000);
    this.#bootId = options.bootId ?? readFileSync('/proc/sys/kernel/random/boot_id', 'utf8').trim();
    mkdirSync(this.#podsFolder, { recursive: true, mode: 0o700 });
    this.#leases = new PodLeases({
      nowMs: this.#uptimeMs,
      lease: this.#readLease(),
      pods: readdirSync(this.#podsFolder),
    });
    this.#writeLease();
  }

  start(around: LeaseSurroundings): void {
    this.#around = around;
    this.#wasUsable = this.#leases.isUsable;
    this.#watch();
  }

  /** Leaves the pods and the watchdog running. */
  stop(): void {
    this.#isStopped = true;
    this.#cancelCheck?.();
  }

  /** Records whether the current session's master supports volume leases. */
  offered(areOffered: boolean): void {
    this.#areOffered = areOffered;
  }

  get pods(): readonly string[] {
    return this.#leases.pods;
  }

  has(podUid: string): boolean {
    return this.#leases.has(podUid);
  }

  /** Whether the pod must stop now and release its volumes. It may start again once there is a lease. */
  mustLetGo(podUid: string): boolean {
    return this.#leases.has(podUid) && !this.#leases.isUsable;
  }

  /** Call before starting or mounting anything for the pod. @throws Error when it needs a lease that the node lacks */
  check(podUid: string): void {
    if (this.mustLetGo(podUid)) throw new Error(this.#problem);
  }

  /**
   * Decides whether the pod depends on the lease, and waits for the lease if so. Call before preparing its volumes. The
   * volumes of a pod that starts without the lease do not fail over if the node is lost. @throws Error when the pod has
   * to wait
   */
  async admit(pod: WantedPod, objects: PodObjects): Promise<void> {
    const { uid, namespace, name } = pod.metadata;
    if (!this.#leases.has(uid)) {
      // Skips a pod that needs no lease. A pod whose status has the leased condition always needs one: its record here
      // was lost when the agent's directory was wiped.
      if (!isLeased(pod) && !(this.#areOffered && canAllMove(pod, objects))) return;
      this.#writePod(uid, [`cgroup ${this.#options.cgroupOf(pod)}`, ...this.#options.mountsOf(uid).map(mountsLine)]);
      this.#leases.add(uid);
      this.#watch();
    }
    await this.#untilUsable();
    if (this.#confirmed.has(uid)) return;
    this.#leases.begin(uid);
    // Rereads the pod, because the agent's copy may predate a failover of its volumes to another node.
    const now = await this.#around!.api.get<Pod>(resources.pods, { namespace, name });
    if (now.metadata?.uid !== uid || now.metadata.deletionTimestamp) throw new Error('the pod was deleted or replaced');
    this.check(uid);
    this.#confirmed.add(uid);
  }

  /** Records another directory below which something will be mounted for the pod. */
  mountsAt(podUid: string, folder: string): void {
    if (!this.#leases.has(podUid)) return;
    const lines = readFileSync(join(this.#podsFolder, podUid), 'utf8').split('\n').filter(Boolean);
    if (!lines.includes(mountsLine(folder))) this.#writePod(podUid, [...lines, mountsLine(folder)]);
  }

  /** Called when all the pod's volumes are unmounted. */
  released(podUid: string): void {
    this.#confirmed.delete(podUid);
    this.#leases.released(podUid);
  }

  /** Called when the pod has been removed completely. */
  forget(podUid: string): void {
    if (!this.#leases.has(podUid)) return;
    this.#confirmed.delete(podUid);
    this.#leases.forget(podUid);
    rmSync(join(this.#podsFolder, podUid), { force: true });
  }

  /** Returns undefined if no pod on the node needs a lease. */
  ask(): LeaseAsk | undefined {
    return this.#leases.pods.length > 0 ? this.#leases.ask() : undefined;
  }

  /** Whether the lease was renewed within the last two and a half heartbeat intervals. */
  isFresh(intervalMs: number): boolean {
    return this.#leases.leftMs > leaseMs - 2.5 * intervalMs;
  }

  take(answer: LeaseAnswer): void {
    this.#leases.take(answer);
    this.#writeLease();
    this.#checkLease();
  }

  get #problem(): string {
    return "no master has confirmed this node's lease on volumes that can fail over to another node: the pod waits until the lease is confirmed";
  }

  get #podsFolder(): string {
    return join(this.#options.folder, 'pods');
  }

  async #untilUsable(): Promise<void> {
    if (this.#leases.isUsable) return;
    this.#around?.ask();
    await new Promise<void>((resolve) => {
      const settle = () => {
        cancel();
        this.#waiting.delete(settle);
        resolve();
      };
      const cancel = this.#options.clock.setTimer(GRANT_TIMEOUT_MS, settle);
      this.#waiting.add(settle);
    });
    if (!this.#leases.isUsable) throw new Error(this.#problem);
  }

  /** Notifies the pods when the lease becomes usable or unusable. */
  #checkLease(): void {
    const { isUsable } = this.#leases;
    // Restarts the watchdog if needed: it may have exited after the last pod was removed, just as a new pod arrived.
    if (isUsable) this.#watch();
    if (isUsable) for (const settle of this.#waiting) settle();
    if (isUsable === this.#wasUsable) return;
    this.#wasUsable = isUsable;
    const { logger } = this.#options;
    const pods = this.#leases.pods;
    if (isUsable) logger.info({ pods: pods.length }, 'the node holds its volume lease');
    else if (pods.length > 0)
      logger.warn(
        { pods: pods.length },
        'the node lost its volume lease: stopping the pods whose volumes can fail over',
      );
    for (const uid of pods) this.#around?.changed(uid);
  }

  /** While there are leased pods, runs the watchdog and checks the lease every second. */
  #watch(): void {
    if (this.#isStopped || this.#leases.pods.length === 0) return;
    const { clock, folder, logger, watch = startWatchdog } = this.#options;
    if (!this.#isWatched) {
      this.#isWatched = true;
      watch(folder, logger, () => {
        this.#isWatched = false;
        // Restarts the watchdog after a delay, so that a watchdog that fails at once is not restarted in a tight loop.
        // It is not restarted without a usable lease, because no pod is then left for it to stop.
        clock.setTimer(LOOK_MS, () => this.#leases.isUsable && this.#watch());
      });
    }
    if (this.#cancelCheck) return;
    const look = () => {
      this.#checkLease();
      this.#cancelCheck = this.#leases.pods.length > 0 ? clock.setTimer(LOOK_MS, look) : undefined;
    };
    this.#cancelCheck = clock.setTimer(LOOK_MS, look);
  }

  /** Ignores a lease from before the last boot, because the pods and mounts that it covered are gone. */
  #readLease(): HeldLeaseState | undefined {
    try {
      const [, untilMs, bootId, epoch = ''] = readFileSync(join(this.#options.folder, 'lease'), 'utf8')
        .trim()
        .split(' ');
      return bootId === this.#bootId ? { epoch, untilMs: Number(untilMs) } : undefined;
    } catch {
      return undefined;
    }
  }

  #writeLease(): void {
    const { epoch, untilMs } = this.#leases.state;
    const endMs = Math.max(0, untilMs);
    const killAt = Math.max(0, Math.floor((endMs - killEarlyMs) / 10));
    this.#write('lease', `${killAt} ${endMs} ${this.#bootId} ${epoch}\n`);
  }

  #writePod(podUid: string, lines: readonly string[]): void {
    this.#write(join('pods', podUid), `${lines.join('\n')}\n`);
  }

  /** Replaces the file atomically, because the watchdog may read it at any time. */
  #write(name: string, text: string): void {
    const { folder } = this.#options;
    writeFileSync(join(folder, 'new'), text, { mode: 0o600 });
    renameSync(join(folder, 'new'), join(folder, name));
  }
}

function mountsLine(folder: string): string {
  return `mounts ${folder.replace(/[ \t\n]/g, (found) => `\\0${found.charCodeAt(0).toString(8).padStart(2, '0')}`)}`;
}

/**
 * Whether the pod has claims, and all of them can fail over. If one cannot, the pod cannot move anyway, so it needs no
 * lease.
 */
function canAllMove(pod: WantedPod, objects: PodObjects): boolean {
  const claims = (pod.spec.volumes ?? []).flatMap((volume) => claimNameOf(pod.metadata.name, volume) ?? []);
  return (
    claims.length > 0 &&
    claims.every((claim) => {
      const volume = objects.volumeOfClaim?.(claim);
      return volume !== undefined && leavesLostNode(volume);
    })
  );
}
