/**
 * Deletes pods whose devices have a `NoExecute` taint that their claim does not tolerate, or no longer tolerates, and
 * maintains the `EvictionInProgress` condition of DeviceTaintRules. Toleration timers pause while there is no leader or
 * every node is unreachable. They are saved on the claim for the next leader, if the controller may patch claims. The
 * controller reconciles claims rather than pods, so pods without a claim cost almost nothing.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Node, Pod, Taint } from '../../api/generated/types/core-v1.ts';
import type {
  DeviceTaint,
  DeviceTaintRule,
  ResourceClaim,
  ResourceSlice,
} from '../../api/generated/types/resource-v1.ts';
import { allocatedDevices, claimNamesOf, consumersOf, isPodConsumer } from '../../api/meta/device-claims.ts';
import { type DeviceName, deviceTaintRules, ruleSelects, TaintRules } from '../../api/meta/device-taints.ts';
import { isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import type { Informer } from '../../client/informer.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { ReconcileResult } from '../../client/work-queue.ts';
import { readinessOf } from '../node-lifecycle/disruption.ts';
import { TaintTimers, type TimerMode, timersAnnotation } from '../node-lifecycle/taint-timers.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { confirm } from '../runtime/evidence.ts';
import { gone } from '../runtime/gone.ts';
import { noteDisruption } from '../shared/disruption.ts';
import { timestamp } from '../shared/time.ts';
import { conditionType, currentSlices, evictionTimeMs, isEvictable, progressOf, type RuleEffects } from './plan.ts';

const claimWorkers = 8;
const ruleWorkers = 2;
/** The delay before changes to pods, claims and slices update a rule's condition, so that a burst costs one write. */
const reportDelayMs = 1_000;
/** The interval at which a claim's timers advance while its tolerations have time left. */
const stepMs = 1_000;
const component = 'device-taint-eviction-controller';
const disruption = {
  reason: 'DeletionByDeviceTaintManager',
  message: 'Device Taint manager: deleting due to NoExecute taint',
} as const;

const none: readonly string[] = [];

/** A NoExecute taint of a device, and the rule or slice that sets it. */
interface TaintSource {
  readonly device: DeviceName;
  readonly taint: DeviceTaint;
  readonly rule?: DeviceTaintRule;
  readonly slice?: ResourceSlice;
}

export function deviceTaintEvictionController(context: ControllerContext): Runnable {
  return new DeviceTaintEviction(context);
}

class DeviceTaintEviction implements Runnable {
  readonly #context: ControllerContext;
  readonly #claims: ControlLoop<ResourceClaim>;
  readonly #rules: ControlLoop<DeviceTaintRule>;
  readonly #pods: Informer<Pod>;
  readonly #slices: Informer<ResourceSlice>;
  readonly #nodes: Informer<Node>;
  /** The timers of each claim, by claim key. */
  readonly #timers = new Map<string, { readonly uid: string | undefined; readonly timers: TaintTimers }>();
  /** Set once saving timers is denied: the stock Kubernetes role for this controller does not allow patching claims. */
  #isSavingForbidden = false;
  /** The index of rules by device. It is reset to undefined when a rule changes, and rebuilt on demand. */
  #index: TaintRules | undefined;
  /** UIDs of pods that are being evicted, or were evicted and are still cached. Several claims may name one pod. */
  readonly #evicting = new Set<string>();
  /** The number of evicted pods, by rule UID. */
  readonly #evictedPods = new Map<string, number>();

  constructor(context: ControllerContext) {
    this.#context = context;
    const { informers } = context;
    const { resourceClaims, resourceSlices, pods } = resources;
    informers.of(deviceTaintRules).optional();
    informers.of<ResourceSlice>(resourceSlices, { 'pool-name': ({ spec }) => [spec.pool.name] }).optional();
    informers
      .of<ResourceClaim>(resourceClaims, { 'pool-name': (claim) => allocatedDevices(claim).map(({ pool }) => pool) })
      .optional();
    this.#claims = new ControlLoop(context, { resource: resourceClaims, kind: 'ResourceClaim', component });
    this.#rules = new ControlLoop(context, { resource: deviceTaintRules, kind: 'DeviceTaintRule', component });
    this.#claims.watches<DeviceTaintRule>(deviceTaintRules, ({ object, old, isGone }) => {
      this.#index = undefined;
      if (isGone) this.#evictedPods.delete(uidOf(object));
      if (old && old.metadata?.generation === object.metadata?.generation) return none;
      return [object, old].flatMap((rule) => (rule?.spec.taint.effect === 'NoExecute' ? this.#claimsOf(rule) : []));
    });
    this.#slices = this.#claims.watches<ResourceSlice>(resourceSlices, ({ object: { spec } }) =>
      this.#claims.objects.byIndex('pool-name', spec.pool.name),
    );
    this.#pods = this.#claims.watches<Pod>(pods, ({ object, isGone }) => {
      const names = claimNamesOf(object);
      if (isGone && this.#evicting.size > 0) this.#evicting.delete(uidOf(object));
      return names.length === 0 ? none : names.map((name) => `${object.metadata?.namespace}/${name}`);
    });
    this.#nodes = this.#claims.watches<Node>(resources.nodes);
    this.#nodes.addIndexer('isSilent', (node) => [String(readinessOf(node) === 'Unknown')]);
    this.#rules.watches<Pod>(pods);
    this.#rules.watches<ResourceSlice>(resourceSlices, ({ object, old }) =>
      this.#report([object, old].flatMap((slice) => (slice ? devicesOf(slice) : []))),
    );
    this.#rules.watches<ResourceClaim>(resourceClaims, ({ object, old }) =>
      this.#report([object, old].flatMap((claim) => (claim ? allocatedDevices(claim) : []))),
    );
  }

  async run(): Promise<void> {
    await Promise.all([
      this.#claims
        .runs(claimWorkers, (claim) => this.#evictDue(claim), { bury: async (key) => void this.#timers.delete(key) })
        .run(),
      this.#rules.runs(ruleWorkers, (rule) => this.#writeCondition(rule)).run(),
    ]);
  }

  async #evictDue(claim: ResourceClaim): Promise<ReconcileResult | undefined> {
    const devices = allocatedDevices(claim);
    this.#report(devices);
    const { nowMs } = this.#claims;
    const sources = devices.flatMap((device) => this.#taintsOf(device));
    const timers = this.#advanceTimers(claim, sources);
    if (!timers) return undefined;
    const waitMs = (source: TaintSource) => {
      const startMs = nowMs - (timers.runningMs(source.taint) ?? 0) - backdatedMs(source);
      const counted = { ...source.taint, timeAdded: new Date(startMs).toISOString() };
      return evictionTimeMs(claim, (device) => (isSameDevice(device, source.device) ? [counted] : [])) - nowMs;
    };
    const pods = this.#podsOf(claim);
    const due = sources.filter((source) => timers.runningMs(source.taint) !== undefined && waitMs(source) <= 0);
    const isCounting = pods.length > 0 && due.length === 0 && sources.some((source) => waitMs(source) < Infinity);
    if (pods.length > 0 && (await this.#isConfirmed(claim, due))) {
      const causes = [...new Set(due.flatMap(({ rule }) => rule ?? []))];
      await Promise.all(pods.map((pod) => this.#evict(pod, causes)));
    }
    await this.#saveTimers(claim, timers.toSave({ metadata: claim.metadata }, isCounting));
    return isCounting ? { requeueAfterMs: stepMs } : undefined;
  }

  /**
   * Advances and returns the claim's timers. Returns undefined for a claim with neither a NoExecute taint nor saved
   * timers.
   */
  #advanceTimers({ metadata }: ResourceClaim, sources: readonly TaintSource[]): TaintTimers | undefined {
    const key = keyOf({ metadata });
    if (sources.length === 0 && metadata?.annotations?.[timersAnnotation] === undefined) {
      this.#timers.delete(key);
      return undefined;
    }
    const known = this.#timers.get(key);
    const timers =
      known && known.uid === metadata?.uid ? known.timers : new TaintTimers({ metadata }, this.#context.clock);
    this.#timers.set(key, { uid: metadata?.uid, timers });
    const isEveryNodeLost =
      this.#nodes.countByIndex('isSilent', 'true') > 0 && this.#nodes.countByIndex('isSilent', 'false') === 0;
    const modeOf = ({ timeAdded }: Taint): TimerMode =>
      isEveryNodeLost || Date.parse(timeAdded ?? '') > this.#claims.nowMs ? 'hold' : 'run';
    timers.advance({ spec: { taints: sources.map(({ taint }) => taint) } }, modeOf, this.#context.clock.monotonicMs());
    return timers;
  }

  async #saveTimers(claim: ResourceClaim, value: string | null | undefined): Promise<void> {
    if (value === undefined || this.#isSavingForbidden) return;
    const metadata = { uid: claim.metadata?.uid, annotations: { [timersAnnotation]: value } };
    await this.#claims.patch(claim, { metadata }).catch((error: unknown) => {
      if (!isReason(error, 'Forbidden')) throw error;
      this.#isSavingForbidden = true;
      this.#context.logger.warn(
        'the controller may not patch ResourceClaims, so the tolerationSeconds of device taints start over with each new leader',
      );
    });
  }

  /**
   * Whether the API server confirms that the source of at least one due taint and the claim's status are unchanged. The
   * caches may still show a taint that was removed, or devices that the claim has released.
   */
  async #isConfirmed(claim: ResourceClaim, due: readonly TaintSource[]): Promise<boolean> {
    const { client } = this.#context;
    for (const { rule, slice } of due) {
      const source = (rule ?? slice)!;
      const hasSameSpec = ({ spec }: typeof source) => isDeepStrictEqual(spec, source.spec);
      if (!(await confirm(client, rule ? deviceTaintRules : resources.resourceSlices, source, hasSameSpec))) continue;
      return confirm(client, resources.resourceClaims, claim, ({ status }) => isDeepStrictEqual(status, claim.status));
    }
    return false;
  }

  async #evict(pod: Pod, causes: readonly DeviceTaintRule[]): Promise<void> {
    const { client, clock } = this.#context;
    const { namespace, name = '', uid = '' } = pod.metadata!;
    if (this.#evicting.has(uid)) return;
    this.#evicting.add(uid);
    try {
      await gone(noteDisruption(client, clock, pod, disruption));
      await gone(client.delete(resources.pods, { namespace, name }, { preconditions: { uid } }));
    } catch (error) {
      this.#evicting.delete(uid);
      throw error;
    }
    this.#claims.recorder.record(pod, 'Normal', 'DeviceTaintManagerEviction', 'Marking for deletion');
    for (const rule of causes) this.#evictedPods.set(uidOf(rule), (this.#evictedPods.get(uidOf(rule)) ?? 0) + 1);
    this.#rules.wake(causes, reportDelayMs);
  }

  async #writeCondition(rule: DeviceTaintRule): Promise<undefined> {
    const { status, reason, message } = progressOf(rule.spec.taint.effect, this.#effectsOf(rule));
    const conditions = rule.status?.conditions ?? [];
    const known = conditions.find(({ type }) => type === conditionType);
    const observedGeneration = rule.metadata?.generation;
    if (known && known.observedGeneration === observedGeneration) {
      if (known.reason === reason && (known.message ?? '') === message) return;
      // Keep Completed: a new leader computes NotStarted only because its eviction count starts at zero.
      if (known.reason === 'Completed' && reason === 'NotStarted') return;
    }
    const lastTransitionTime = known?.status === status ? known.lastTransitionTime : timestamp(this.#rules.nowMs);
    const condition = { type: conditionType, status, reason, message, observedGeneration, lastTransitionTime };
    await this.#rules.writeStatus(rule, { conditions: [...conditions.filter((one) => one !== known), condition] });
  }

  #effectsOf(rule: DeviceTaintRule): RuleEffects {
    const isSelected = (device: DeviceName) => ruleSelects(rule, device);
    const pool = rule.spec.deviceSelector?.pool;
    const slices = pool ? this.#slices.byIndex('pool-name', pool) : this.#slices.list();
    const pools = Map.groupBy(slices, ({ spec }) => `${spec.driver}/${spec.pool.name}`);
    const claims = this.#claimsOf(rule);
    const taint = { ...rule.spec.taint, effect: 'NoExecute' };
    const evicting = claims.filter((claim) => ruleTimeMs(claim, rule, taint) < Infinity);
    return {
      publishedDevices: [...pools.values()].flatMap(currentSlices).flatMap(devicesOf).filter(isSelected).length,
      allocatedDevices: claims.flatMap(allocatedDevices).filter(isSelected).length,
      pods: [...new Set(evicting.flatMap((claim) => this.#podsOf(claim)))],
      evictedPods: this.#evictedPods.get(uidOf(rule)) ?? 0,
    };
  }

  /** Schedules an update of the rules that select these devices. */
  #report(devices: readonly DeviceName[]): readonly string[] {
    this.#rules.wake(new Set(devices.flatMap((device) => this.#rulesOf(device))), reportDelayMs);
    return none;
  }

  #rulesOf(device: DeviceName): DeviceTaintRule[] {
    this.#index ??= new TaintRules(this.#rules.objects.list());
    return this.#index.selecting(device);
  }

  #taintsOf(device: DeviceName): TaintSource[] {
    const pool = this.#slices.byIndex('pool-name', device.pool).filter(({ spec }) => spec.driver === device.driver);
    const published = currentSlices(pool).flatMap((slice) => {
      const taints = slice.spec.devices?.find(({ name }) => name === device.device)?.taints ?? [];
      return taints.map((taint) => ({ device, taint, slice }));
    });
    const ruled = this.#rulesOf(device).map((rule) => ({ device, taint: rule.spec.taint, rule }));
    return [...published, ...ruled].filter(({ taint }) => taint.effect === 'NoExecute');
  }

  #claimsOf(rule: DeviceTaintRule): ResourceClaim[] {
    const pool = rule.spec.deviceSelector?.pool;
    const claims = pool ? this.#claims.objects.byIndex('pool-name', pool) : this.#claims.objects.list();
    return claims.filter((claim) => allocatedDevices(claim).some((device) => ruleSelects(rule, device)));
  }

  #podsOf(claim: ResourceClaim): Pod[] {
    return consumersOf(claim)
      .filter(isPodConsumer)
      .flatMap(({ name, uid }) => {
        const pod = this.#pods.get(`${claim.metadata?.namespace}/${name}`);
        return pod && uidOf(pod) === uid && isEvictable(pod) ? [pod] : [];
      });
  }
}

const uidOf = ({ metadata }: Pod | DeviceTaintRule) => metadata?.uid ?? '';

/**
 * Returns the milliseconds by which a rule's `timeAdded` precedes the rule's creation. That time counts against
 * tolerations, because it is an administrator's choice and not time in which the cluster could not evict.
 */
function backdatedMs({ rule, taint }: TaintSource): number {
  return Math.max(0, Date.parse(rule?.metadata?.creationTimestamp ?? '') - Date.parse(taint.timeAdded ?? '')) || 0;
}

function isSameDevice(a: DeviceName, b: DeviceName): boolean {
  return a.driver === b.driver && a.pool === b.pool && a.device === b.device;
}

function ruleTimeMs(claim: ResourceClaim, rule: DeviceTaintRule, taint: DeviceTaint): number {
  return evictionTimeMs(claim, (device) => (ruleSelects(rule, device) ? [taint] : []));
}

function devicesOf({ spec: { driver, pool, devices = [] } }: ResourceSlice): DeviceName[] {
  return devices.map(({ name }) => ({ driver, pool: pool.name, device: name }));
}
