/** A profile's plugins in execution order, grouped once by extension point. */
import { assert } from '../../lib/assert.ts';
import type { ClusterView } from '../cluster/cluster.ts';
import type { NodeInfo, PodInfo } from '../types.ts';
import type { Placement, Plugin, Refusal } from './plugin.ts';

/** A plugin with its settings from the profile. */
export interface Enabled {
  readonly plugin: Plugin;
  /** The weight of the plugin's scores; default 1. */
  readonly weight?: number | undefined;
}

type With<Point extends keyof Plugin> = Plugin & Required<Pick<Plugin, Point>>;

const having = <Point extends keyof Plugin>(plugins: readonly Plugin[], point: Point): With<Point>[] =>
  plugins.filter((plugin): plugin is With<Point> => plugin[point] !== undefined);

/** The result of PreFilter: the filters that apply to a pod and are not shared, each with its state. */
export interface Prepared {
  readonly plugins: readonly With<'filter'>[];
  readonly states: readonly unknown[];
  /**
   * The plugins that did not skip the pod. If a plugin refused it for all nodes, this is instead the whole list that
   * `prepare` was given.
   */
  readonly concerned: readonly Plugin[];
  /** If set, the names of the only eligible nodes. */
  readonly onlyNodes: ReadonlySet<string> | undefined;
  /** The plugins that restricted `onlyNodes`. */
  readonly onlyNodesBy: readonly Plugin[];
  readonly everywhere: { readonly plugin: Plugin; readonly refusal: Refusal } | undefined;
}

export class Framework {
  readonly plugins: readonly Plugin[];
  /** The filters whose results are shared between pods. */
  readonly shared: readonly With<'filter' | 'sharedBy'>[];
  readonly scorers: readonly { readonly plugin: With<'score'>; readonly weight: number }[];
  readonly preEnqueue: readonly With<'preEnqueue'>[];
  readonly postFilters: readonly With<'postFilter'>[];
  readonly reserve: readonly With<'reserve'>[];
  readonly permit: readonly With<'permit'>[];
  readonly preBind: readonly With<'preBind'>[];
  readonly postBind: readonly With<'postBind'>[];
  readonly #prepared: readonly Plugin[];

  constructor(enabled: readonly Enabled[]) {
    this.plugins = enabled.map(({ plugin }) => plugin);
    const filters = having(this.plugins, 'filter');
    this.shared = having(filters, 'sharedBy') as With<'filter' | 'sharedBy'>[];
    this.#prepared = this.plugins.filter(({ preFilter, filter, sharedBy }) => preFilter || (filter && !sharedBy));
    this.scorers = enabled.flatMap(({ plugin, weight = 1 }) =>
      plugin.score && weight > 0 ? [{ plugin: plugin as With<'score'>, weight }] : [],
    );
    this.preEnqueue = having(this.plugins, 'preEnqueue');
    this.postFilters = having(this.plugins, 'postFilter');
    this.reserve = having(this.plugins, 'reserve');
    this.permit = having(this.plugins, 'permit');
    this.preBind = having(this.plugins, 'preBind');
    this.postBind = having(this.plugins, 'postBind');
  }

  /** The comparison of the only QueueSort plugin. */
  get compare(): (a: PodInfo, b: PodInfo) => number {
    return this.#only('compare').compare;
  }

  /** Calls the only Bind plugin. */
  bind(placements: readonly Placement[]): Promise<readonly (Error | undefined)[]> {
    return this.#only('bind').bind(placements);
  }

  #only<Point extends keyof Plugin>(point: Point): With<Point> {
    const [plugin, other] = having(this.plugins, point);
    assert(plugin && !other, 'exactly one plugin must implement this extension point', { point });
    return plugin;
  }

  /**
   * Runs PreFilter. `among` limits it to the `concerned` plugins of an earlier call, for callers that know that the
   * other plugins would skip the pod again.
   */
  prepare(pod: PodInfo, cluster: ClusterView, among = this.#prepared): Prepared {
    const concerned: Plugin[] = [];
    const plugins: With<'filter'>[] = [];
    const states: unknown[] = [];
    let onlyNodes: ReadonlySet<string> | undefined;
    const onlyNodesBy: Plugin[] = [];
    for (const plugin of among) {
      const found = plugin.preFilter?.(pod, cluster);
      if (found === 'skip') continue;
      if (found && 'refusal' in found) {
        const everywhere = { plugin, refusal: found.refusal };
        return { plugins, states, concerned: among, onlyNodes, onlyNodesBy, everywhere };
      }
      concerned.push(plugin);
      if (found?.onlyNodes) {
        const names = new Set(found.onlyNodes);
        onlyNodes = onlyNodes?.intersection(names) ?? names;
        onlyNodesBy.push(plugin);
      }
      if (!plugin.filter || plugin.sharedBy) continue;
      plugins.push(plugin as With<'filter'>);
      states.push(found?.state);
    }
    return { plugins, states, concerned, onlyNodes, onlyNodesBy, everywhere: undefined };
  }

  /** Runs the filters that are not shared, and returns the first refusal. */
  refusalOf(pod: PodInfo, node: NodeInfo, { plugins, states }: Prepared): [Plugin, Refusal] | undefined {
    for (let i = 0; i < plugins.length; i++) {
      const refusal = plugins[i]!.filter(pod, node, states[i]);
      if (refusal) return [plugins[i]!, refusal];
    }
    return undefined;
  }
}
