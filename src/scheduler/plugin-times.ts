/**
 * Measures the duration of plugin calls per extension point, under kube-scheduler's metric name. Reading the clock
 * costs more than a filter, so decisions are sampled, at most ten per second. PreBind and Bind, which wait for I/O, are
 * always measured.
 */
import { metrics } from '../lib/metrics/registry.ts';
import type { Profile } from './configuration/read.ts';
import type { Plugin, PreFiltered, Refusal, Rescued } from './framework/plugin.ts';

const durations = metrics.histogram({
  name: 'scheduler_plugin_execution_duration_seconds',
  help: 'Duration of one plugin call. Calls during scheduling decisions are sampled.',
  labels: ['plugin', 'extension_point', 'status'],
  buckets: Array.from({ length: 20 }, (_, index) => Number((1e-6 * 2 ** index).toPrecision(7))),
});

/** The pause between samples is at least `restMs`, and at least `restFactor` times the last sample's duration. */
const restMs = 100;
const restFactor = 50;

const refused = (refusal: Refusal | undefined) =>
  refusal ? (refusal.isFinal ? 'UnschedulableAndUnresolvable' : 'Unschedulable') : 'Success';
const succeeded = () => 'Success';

/** For each sampled method, its extension point and a function that maps its result to the status label. */
const sampledPoints = {
  preFilter: [
    'PreFilter',
    (found: PreFiltered<unknown>) =>
      found === 'skip' ? 'Skip' : refused('refusal' in found ? found.refusal : undefined),
  ],
  filter: ['Filter', refused],
  postFilter: ['PostFilter', (rescued: Rescued | undefined) => (rescued?.nodeName ? 'Success' : 'Unschedulable')],
  preScore: ['PreScore', (state: unknown) => (state === undefined ? 'Skip' : 'Success')],
  score: ['Score', succeeded],
  normalize: ['ScoreExtensionNormalize', succeeded],
  reserve: ['Reserve', succeeded],
} satisfies { [Method in keyof Plugin]?: [string, (answer: never) => string] };

type Method = (...args: unknown[]) => unknown;
type Methods = Record<string, Method | undefined>;

export class PluginTimes {
  /**
   * The framework calls `plugin`. Its methods are swapped for timed ones only during a sample, so other calls have no
   * overhead.
   */
  readonly #swaps: { readonly plugin: Plugin; readonly plain: Methods; readonly timed: Methods }[] = [];
  #nextMs = 0;

  /** Returns a copy of the profile whose plugins can be measured. */
  measured(profile: Profile): Profile {
    return { ...profile, plugins: profile.plugins.map((one) => ({ ...one, plugin: this.#copyOf(one.plugin) })) };
  }

  /** Calls `decide`, and measures it if a sample is due. */
  sample<T>(decide: () => T | undefined): T | undefined {
    const startedMs = performance.now();
    if (startedMs < this.#nextMs) return decide();
    for (const { plugin, timed } of this.#swaps) Object.assign(plugin, timed);
    try {
      const decided = decide();
      const nowMs = performance.now();
      if (decided) this.#nextMs = nowMs + Math.max(restMs, restFactor * (nowMs - startedMs));
      return decided;
    } finally {
      for (const { plugin, plain } of this.#swaps) Object.assign(plugin, plain);
    }
  }

  #copyOf(original: Plugin): Plugin {
    const { name, preBind, bind } = original;
    const plugin: Plugin = {
      ...original,
      ...(preBind && { preBind: (one) => awaited(name, 'PreBind', () => preBind.call(original, one)) }),
      ...(bind && { bind: (all) => awaited(name, 'Bind', () => bind.call(original, all)) }),
    };
    const plain: Methods = {};
    const timed: Methods = {};
    for (const [key, [point, statusOf]] of Object.entries(sampledPoints)) {
      const method = (original as unknown as Methods)[key];
      if (!method) continue;
      plain[key] = method;
      timed[key] = (...args) => {
        const startedMs = performance.now();
        const answer = method.apply(original, args);
        observe(name, point, statusOf(answer as never), startedMs);
        return answer;
      };
    }
    this.#swaps.push({ plugin, plain, timed });
    return plugin;
  }
}

async function awaited<T>(plugin: string, point: string, call: () => Promise<T>): Promise<T> {
  const startedMs = performance.now();
  let status = 'Error';
  try {
    const answer = await call();
    status = 'Success';
    return answer;
  } finally {
    observe(plugin, point, status, startedMs);
  }
}

function observe(plugin: string, point: string, status: string, startedMs: number): void {
  const seconds = (performance.now() - startedMs) / 1_000;
  durations.with(plugin, point, status).observe(seconds);
}
