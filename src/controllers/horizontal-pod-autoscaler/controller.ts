/**
 * Scales targets by their pods' resource usage or by other metrics. All autoscalers are evaluated together every 15 s,
 * so they share one usage query per namespace and their writes share Raft rounds. A new or edited autoscaler is
 * evaluated sooner. `plan.ts` makes the decisions.
 */

import { isDeepStrictEqual } from 'node:util';
import type { Scale } from '../../api/generated/types/autoscaling-v1.ts';
import type { HorizontalPodAutoscaler } from '../../api/generated/types/autoscaling-v2.ts';
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { type GroupVersionResource, resources } from '../../api/types.ts';
import type { EventRecorder } from '../../client/events.ts';
import type { Informer } from '../../client/informer.ts';
import { keyOf } from '../../client/object-cache.ts';
import type { LoopGuard } from '../../client/object-guard.ts';
import { sleep } from '../../lib/async/sleep.ts';
import { Slices } from '../../lib/async/time-slices.ts';
import type { ControllerContext } from '../runtime/context.ts';
import type { Runnable } from '../runtime/control-loop.ts';
import { KeptStatuses } from '../runtime/kept-statuses.ts';
import type { Past } from './behavior.ts';
import type { MetricsApi } from './metrics-api.ts';
import { type FindResource, MetricsReader } from './metrics-reader.ts';
import { type ErrorLabel, observeMetric, observePass, tellAutoscalers } from './monitor.ts';
import { followsMetrics, planAutoscaler, rescaled, unableToScale, type Warning } from './plan.ts';
import { savedPast, windowAnnotation, windowToSave } from './saved-window.ts';
import { type Selecting, Selections } from './selections.ts';
import { type Status, statusOf } from './status.ts';
import { zeroJudgement } from './zero.ts';

export const horizontalPodAutoscalers = {
  group: 'autoscaling',
  version: 'v2',
  resource: 'horizontalpodautoscalers',
} as const;

const periodMs = 15_000;
/**
 * New and edited autoscalers are batched for this long, because evaluating them reads the scale of every autoscaler in
 * their namespaces.
 */
const collectMs = 1_000;
/** An unchanged warning is repeated after this time instead of on every evaluation. */
const repeatMs = 5 * 60_000;
/** The maximum number of attempts for a scale write that meets conflicts. */
const maxAttempts = 5;

export interface AutoscalerOptions {
  readonly metrics: MetricsApi;
  readonly resourceOf: FindResource;
  /** Resolves when `resourceOf` knows all served resources. */
  readonly synced: Promise<unknown>;
}

interface Target {
  readonly autoscaler: HorizontalPodAutoscaler;
  readonly resource: GroupVersionResource;
  readonly scale: Scale;
  readonly selecting: Selecting;
}

export class HorizontalPodAutoscalerController implements Runnable {
  readonly #context: ControllerContext;
  readonly #options: AutoscalerOptions;
  readonly #autoscalers: Informer<HorizontalPodAutoscaler>;
  readonly #pods: Informer<Pod>;
  readonly #loopGuard: LoopGuard;
  readonly #recorder: EventRecorder;
  /**
   * The history of each autoscaler, by UID. A new leader knows no earlier history, except a stabilization window that
   * was delaying a rescale: see `saved-window.ts`.
   */
  #pasts = new Map<string, Past>();
  /** The last reported warnings, by UID. */
  #reported = new Map<string, { readonly warnings: string; readonly atMs: number }>();
  /**
   * Avoids rewriting an unchanged status when an older API server has dropped the `observedGeneration` of its
   * conditions.
   */
  readonly #kept = new KeptStatuses();
  /** Keys of autoscalers that were created or edited since the last evaluation. */
  #edited = new Set<string>();
  /** Ends the wait for the next period. */
  #wake = new AbortController();

  constructor(context: ControllerContext, options: AutoscalerOptions) {
    this.#context = context;
    this.#options = options;
    this.#autoscalers = context.informers.of<HorizontalPodAutoscaler>(horizontalPodAutoscalers);
    this.#pods = context.informers.of<Pod>(resources.pods);
    // The callback does nothing, because an autoscaler that the loop guard stops skipping is evaluated in the next
    // period anyway.
    this.#loopGuard = context.informers.guardFor(
      'horizontal-pod-autoscaler',
      horizontalPodAutoscalers,
      () => undefined,
    );
    this.#recorder = context.recorderFor('horizontal-pod-autoscaler');
  }

  async run(): Promise<void> {
    const { clock, signal } = this.#context;
    await Promise.all([this.#autoscalers.synced, this.#pods.synced, this.#options.synced]);
    tellAutoscalers(() => this.#autoscalers.list(), signal);
    const edited = (autoscaler: HorizontalPodAutoscaler) => {
      this.#edited.add(keyOf(autoscaler));
      this.#wake.abort();
    };
    this.#autoscalers.addHandler({
      add: edited,
      update: (autoscaler, old) => isDeepStrictEqual(autoscaler.spec, old.spec) || edited(autoscaler),
      delete: (autoscaler) => this.#kept.forget(keyOf(autoscaler)),
    });
    signal.addEventListener('abort', () => this.#wake.abort(), { once: true });
    let dueMs = clock.monotonicMs();
    while (!signal.aborted) {
      const keys = this.#edited;
      this.#edited = new Set();
      this.#wake = new AbortController();
      const isDue = clock.monotonicMs() >= dueMs;
      if (isDue) dueMs = clock.monotonicMs() + periodMs;
      await this.#pass((autoscaler) => isDue || keys.has(keyOf(autoscaler)));
      const leftMs = () => Math.max(0, dueMs - clock.monotonicMs());
      await sleep(leftMs(), { clock, signal: this.#wake.signal });
      if (leftMs() > 0) await sleep(Math.min(collectMs, leftMs()), { clock, signal });
    }
  }

  async #pass(isMeant: (autoscaler: HorizontalPodAutoscaler) => boolean): Promise<void> {
    const all = this.#autoscalers.list();
    // Include the whole namespace, because other autoscalers in it may select the same pods.
    const namespaces = new Set(all.filter(isMeant).map(({ metadata }) => metadata?.namespace));
    const autoscalers = all.filter(({ metadata }) => namespaces.has(metadata?.namespace));
    const uids = new Set(all.map(uidOf));
    this.#pasts = new Map([...this.#pasts].filter(([uid]) => uids.has(uid)));
    this.#reported = new Map([...this.#reported].filter(([uid]) => uids.has(uid)));
    const found = await Promise.all(
      autoscalers.map((autoscaler) => this.#guard(autoscaler, () => this.#find(autoscaler))),
    );
    const targets = found.filter((target) => target !== undefined);
    const selections = new Selections((namespace) => this.#pods.byNamespace(namespace));
    const slices = new Slices();
    for (const { autoscaler, selecting } of targets) {
      if (slices.due) await slices.next();
      this.#loopGuard.runSync(autoscaler, () => selections.add(selecting));
    }
    const reader = new MetricsReader(this.#options.metrics, this.#options.resourceOf);
    await Promise.all(
      targets
        .filter(({ autoscaler }) => isMeant(autoscaler))
        .map((target) => this.#guard(target.autoscaler, () => this.#adjust(target, selections, reader))),
    );
  }

  /**
   * Runs `work` and logs its errors, so that one autoscaler's failure does not affect the others. A failed autoscaler
   * is evaluated again in the next period.
   */
  async #guard<R>(autoscaler: HorizontalPodAutoscaler, work: () => Promise<R>): Promise<R | undefined> {
    const { signal, logger } = this.#context;
    try {
      return this.#loopGuard.skips(autoscaler) ? undefined : await this.#loopGuard.run(autoscaler, work);
    } catch (error) {
      const { namespace, name } = autoscaler.metadata!;
      if (!signal.aborted)
        logger.warn({ namespace, name, error: String(error) }, 'cannot evaluate the autoscaler; will retry');
      return undefined;
    }
  }

  async #find(autoscaler: HorizontalPodAutoscaler): Promise<Target | undefined> {
    const { apiVersion, kind = '', name = '' } = autoscaler.spec?.scaleTargetRef ?? {};
    const { namespace = '', name: own = '' } = autoscaler.metadata!;
    const startedMs = performance.now();
    try {
      const resource = this.#options.resourceOf(apiVersion, kind);
      const scale = await this.#scaleOf(resource, { namespace, name });
      return { autoscaler, resource, scale, selecting: { namespace, name: own, selector: scale.status?.selector } };
    } catch (error) {
      const message = messageOf(error);
      observePass({ by: 0, error: 'internal', startedMs });
      this.#warn(autoscaler, [{ reason: 'FailedGetScale', message }]);
      await this.#writeStatus(autoscaler, unableToScale(autoscaler, 'read', message, this.#nowMs));
      return undefined;
    }
  }

  #scaleOf(resource: GroupVersionResource, key: { readonly namespace: string; readonly name: string }): Promise<Scale> {
    return this.#context.client.get<Scale>(resource, key, { resourceVersion: '0', subresource: 'scale' });
  }

  async #adjust(target: Target, selections: Selections, reader: MetricsReader): Promise<void> {
    const { autoscaler, scale, selecting } = target;
    const startedMs = performance.now();
    const ended = (by: number, error: ErrorLabel) => observePass({ by, error, startedMs });
    const selection = selections.of(selecting);
    const reads = followsMetrics(autoscaler, scale) && 'pods' in selection;
    const metrics = reads ? (autoscaler.spec?.metrics ?? []) : [];
    const readings = await Promise.all(
      metrics.map((metric) => reader.read(autoscaler, metric, selecting.selector ?? '')),
    );
    const uid = uidOf(autoscaler);
    const current = scale.spec?.replicas ?? 0;
    const known = this.#pasts.get(uid) ?? savedPast(autoscaler, current, this.#nowMs);
    const view = { autoscaler, scale, selection, readings, past: known, nowMs: this.#nowMs };
    const plan = planAutoscaler(view);
    this.#pasts.set(uid, plan.past);
    for (const [index, replicas] of (plan.proposed ?? []).entries()) {
      const error = replicas === undefined ? 'internal' : 'none';
      observeMetric(metrics[index]!.type, { by: (replicas ?? current) - current, error, startedMs });
    }
    const error = 'pods' in selection ? (plan.warnings.length > 0 ? 'internal' : 'none') : 'spec';
    if (!plan.rescale) {
      ended(0, error);
      this.#warn(autoscaler, plan.warnings);
      await this.#writeStatus(autoscaler, plan.status, windowToSave(plan.status, plan.past, current, this.#nowMs));
      return;
    }

    const { replicas, reason } = plan.rescale;
    const said = `New size: ${replicas}; reason: ${reason}`;
    // Write the ScaledToZero condition first. Without it, the next leader would assume that a user scaled the target to
    // zero.
    const latest = replicas === 0 ? await this.#markZero(autoscaler, plan.status) : autoscaler;
    if (!latest) return;
    try {
      await this.#write(target, replicas);
    } catch (cause) {
      ended(0, 'internal');
      const message = messageOf(cause);
      this.#warn(autoscaler, [...plan.warnings, { reason: 'FailedRescale', message: `${said}; error: ${message}` }]);
      // The failed write may still have been applied, so keep the ScaledToZero condition.
      const status = replicas === 0 ? latest.status : plan.status;
      await this.#writeStatus(latest, unableToScale({ ...latest, status }, 'write', message, this.#nowMs));
      return;
    }
    ended(replicas - current, error);
    this.#warn(autoscaler, plan.warnings);
    this.#recorder.record(autoscaler, 'Normal', 'SuccessfulRescale', said);
    const { status, past } = rescaled(view, plan, replicas);
    this.#pasts.set(uid, past);
    await this.#writeStatus(latest, status);
  }

  #markZero(autoscaler: HorizontalPodAutoscaler, status: Status): Promise<HorizontalPodAutoscaler | undefined> {
    return this.#writeStatus(autoscaler, statusOf({ ...autoscaler, status }, {}, [zeroJudgement(true)], this.#nowMs));
  }

  #warn(autoscaler: HorizontalPodAutoscaler, all: readonly Warning[]): void {
    const uid = uidOf(autoscaler);
    const warnings = JSON.stringify(all);
    const reported = this.#reported.get(uid);
    const atMs = this.#nowMs;
    if (reported?.warnings === warnings && atMs - reported.atMs < repeatMs) return;
    this.#reported.set(uid, { warnings, atMs });
    for (const { reason, message } of all) this.#recorder.record(autoscaler, 'Warning', reason, message);
  }

  async #write({ resource, scale }: Target, replicas: number): Promise<void> {
    const { namespace = '', name = '' } = scale.metadata!;
    let latest = scale;
    for (let attempt = 1; ; attempt++) {
      try {
        await this.#context.client.update<Scale>(resource, { ...latest, spec: { replicas } }, 'scale');
        return;
      } catch (error) {
        if (attempt === maxAttempts || !isReason(error, 'Conflict')) throw error;
        latest = await this.#scaleOf(resource, { namespace, name });
      }
    }
  }

  /**
   * Writes the status and the saved stabilization window if they changed. Returns the stored autoscaler, or undefined
   * if it was deleted or changed meanwhile.
   */
  async #writeStatus(
    autoscaler: HorizontalPodAutoscaler,
    status: Status,
    window?: string,
  ): Promise<HorizontalPodAutoscaler | undefined> {
    const key = keyOf(autoscaler);
    const { [windowAnnotation]: saved, ...others } = autoscaler.metadata?.annotations ?? {};
    if (saved === window && this.#kept.isKept(key, status, autoscaler.status)) return autoscaler;
    const annotations = window === undefined ? others : { ...others, [windowAnnotation]: window };
    const metadata = saved === window ? autoscaler.metadata : { ...autoscaler.metadata, annotations };
    try {
      const written = await this.#context.client.update(
        horizontalPodAutoscalers,
        { ...autoscaler, metadata, status },
        'status',
      );
      this.#kept.written(key, status, written.status);
      return written;
    } catch (error) {
      // The autoscaler was deleted or changed meanwhile. The next evaluation uses its new state.
      if (isReason(error, 'NotFound') || isReason(error, 'Conflict')) return undefined;
      this.#recorder.record(autoscaler, 'Warning', 'FailedUpdateStatus', messageOf(error));
      throw error;
    }
  }

  get #nowMs(): number {
    return this.#context.clock.nowMs();
  }
}

function uidOf({ metadata }: HorizontalPodAutoscaler): string {
  return metadata?.uid ?? '';
}

function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
