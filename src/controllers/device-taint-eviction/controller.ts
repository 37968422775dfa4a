/**
 * Deletes pods whose devices have a `NoExecute` taint that their claim does not tolerate, or no longer does, and keeps
 * the `EvictionInProgress` condition of DeviceTaintRules. Deadlines follow from a taint's `timeAdded`, so they survive a
 * change of leader. Eviction works from claims, so a pod without one costs a single check.
 */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import type {
  DeviceTaint,
  DeviceTaintRule,
  ResourceClaim,
  ResourceSlice,
} from '../../api/generated/types/resource-v1.ts';
import { allocatedDevices, claimNamesOf, consumersOf, isPodConsumer } from '../../api/meta/device-claims.ts';
import { type DeviceName, deviceTaintRules, ruleSelects, TaintRules } from '../../api/meta/device-taints.ts';
import { resources } from '../../api/types.ts';
import type { Informer } from '../../client/informer.ts';
import type { ReconcileResult } from '../../client/work-queue.ts';
import type { ControllerContext } from '../runtime/context.ts';
import { ControlLoop, type Runnable } from '../runtime/control-loop.ts';
import { gone } from '../runtime/gone.ts';
import { noteDisruption } from '../shared/disruption.ts';
import { timestamp } from '../shared/time.ts';
import { conditionType, currentSlices, evictionTimeMs, isEvictable, progressOf, type RuleEffects } from './plan.ts';

const claimWorkers = 8;
const ruleWorkers = 2;
/** Changes of pods, claims and slices reach a rule's condition this late, so that a burst costs one write. */
const reportDelayMs = 1_000;
/** A toleration may be longer than a timer can run. */
const maxWaitMs = 3_600_000;
const component = 'device-taint-eviction-controller';
const disruption = {
  reason: 'DeletionByDeviceTaintManager',
  message: 'Device Taint manager: deleting due to NoExecute taint',
} as const;

const none: readonly string[] = [];

export function deviceTaintEvictionController(context: ControllerContext): Runnable {
  return new DeviceTaintEviction(context);
}

class DeviceTaintEviction implements Runnable {
  readonly #context: ControllerContext;
  readonly #claims: ControlLoop<ResourceClaim>;
  readonly #rules: ControlLoop<DeviceTaintRule>;
  readonly #pods: Informer<Pod>;
  readonly #slices: Informer<ResourceSlice>;
  /** Undefined: a rule has changed. */
  #index: TaintRules | undefined;
  /** Uids of pods that are being evicted, or were and are still cached. Several claims may name one pod. */
  readonly #evicting = new Set<string>();
  /** By the rule's uid. */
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
      const isSame = old && old.metadata?.generation === object.metadata?.generation;
      return isGone || isSame || object.spec.taint.effect !== 'NoExecute' ? none : this.#claimsOf(object);
    });
    this.#slices = this.#claims.watches<ResourceSlice>(resourceSlices, ({ object: { spec } }) =>
      this.#claims.objects.byIndex('pool-name', spec.pool.name),
    );
    this.#pods = this.#claims.watches<Pod>(pods, ({ object, isGone }) => {
      const names = claimNamesOf(object);
      if (isGone && this.#evicting.size > 0) this.#evicting.delete(uidOf(object));
      return names.length === 0 ? none : names.map((name) => `${object.metadata?.namespace}/${name}`);
    });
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
      this.#claims.runs(claimWorkers, (claim) => this.#evictDue(claim)).run(),
      this.#rules.runs(ruleWorkers, (rule) => this.#writeCondition(rule)).run(),
    ]);
  }

  async #evictDue(claim: ResourceClaim): Promise<ReconcileResult | undefined> {
    this.#report(allocatedDevices(claim));
    const waitMs = evictionTimeMs(claim, (device) => this.#taintsOf(device)) - this.#claims.nowMs;
    if (waitMs === Infinity) return undefined;
    if (waitMs > 0) return { requeueAfterMs: Math.min(waitMs, maxWaitMs) };
    const rules = new Set(allocatedDevices(claim).flatMap((device) => this.#rulesOf(device)));
    const causes = [...rules].filter((rule) => ruleTimeMs(claim, rule, rule.spec.taint) <= this.#claims.nowMs);
    await Promise.all(this.#podsOf(claim).map((pod) => this.#evict(pod, causes)));
    return undefined;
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
      // A new leader has evicted nothing itself.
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

  #taintsOf(name: DeviceName): DeviceTaint[] {
    const pool = this.#slices.byIndex('pool-name', name.pool).filter(({ spec }) => spec.driver === name.driver);
    const devices = currentSlices(pool).flatMap(({ spec }) => spec.devices ?? []);
    const own = devices.find((device) => device.name === name.device)?.taints ?? [];
    return [...own, ...this.#rulesOf(name).map(({ spec }) => spec.taint)];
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

function ruleTimeMs(claim: ResourceClaim, rule: DeviceTaintRule, taint: DeviceTaint): number {
  return evictionTimeMs(claim, (device) => (ruleSelects(rule, device) ? [taint] : []));
}

function devicesOf({ spec: { driver, pool, devices = [] } }: ResourceSlice): DeviceName[] {
  return devices.map(({ name }) => ({ driver, pool: pool.name, device: name }));
}
