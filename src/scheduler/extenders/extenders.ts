/**
 * The configured extenders. Filter and preempt calls are made in order, and prioritize calls concurrently. An ignorable
 * extender that fails is skipped.
 */
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import type { Plugin } from '../framework/plugin.ts';
import type { PodShape } from '../types.ts';
import type { Said } from './advice.ts';
import type { ExtenderConfiguration } from './configuration.ts';
import { Extender, type NodeVictims } from './extender.ts';

export class Extenders {
  readonly #all: readonly Extender[];

  constructor(configurations: readonly ExtenderConfiguration[]) {
    this.#all = configurations.map((one) => new Extender(one));
  }

  judgesNodesFor(shape: PodShape): boolean {
    return this.#all.some((one) => (one.filters || one.prioritizes) && one.concerns(shape));
  }

  judgesVictimsFor(shape: PodShape): boolean {
    return this.#all.some((one) => one.preempts && one.concerns(shape));
  }

  /**
   * Returns the extenders' filter results and scores for the nodes.
   *
   * @throws Error if a filter call to a non-ignorable extender fails
   */
  async judgeNodes(shape: PodShape, pod: Pod, nodes: readonly Node[]): Promise<Said> {
    const concerned = this.#all.filter((one) => one.concerns(shape));
    const failed = new Map<string, { reason: string; isFinal: boolean }>();
    let left = nodes;
    for (const extender of concerned.filter(({ filters }) => filters)) {
      if (left.length === 0) break;
      const filtered = await unlessIgnorable(extender, () => extender.filter(pod, left));
      if (!filtered) continue;
      const passed = new Set(filtered.passed);
      for (const { metadata } of left) {
        const name = metadata?.name ?? '';
        if (passed.has(name)) continue;
        const isFinal = Object.hasOwn(filtered.hopeless, name);
        const reason = (isFinal ? filtered.hopeless : filtered.failed)[name];
        failed.set(name, { reason: reason || `node(s) didn't pass the extender ${extender.name}`, isFinal });
      }
      left = left.filter(({ metadata }) => passed.has(metadata?.name ?? ''));
    }
    const scores = new Map(left.map(({ metadata }) => [metadata?.name ?? '', 0]));
    if (left.length > 1) {
      const judging = concerned.filter(({ prioritizes }) => prioritizes);
      // Scores are advisory, so a failed call does not keep the pod pending.
      const given = await Promise.all(judging.map((one) => one.prioritize(pod, left).catch(() => new Map())));
      for (const points of given)
        for (const [node, score] of points) if (scores.has(node)) scores.set(node, scores.get(node)! + score);
    }
    return { scores, failed };
  }

  /**
   * Returns the accepted nodes with their victims.
   *
   * @throws Error if a call to a non-ignorable extender fails
   */
  async judgeVictims(
    shape: PodShape,
    pod: Pod,
    victims: ReadonlyMap<string, NodeVictims>,
    podOf: (uid: string) => Pod | undefined,
  ): Promise<ReadonlyMap<string, readonly Pod[]>> {
    let left = victims;
    for (const extender of this.#all.filter((one) => one.preempts && one.concerns(shape))) {
      if (left.size === 0) break;
      const agreed = await unlessIgnorable(extender, () => extender.preempt(pod, left));
      if (!agreed) continue;
      const kept = new Map<string, NodeVictims>();
      for (const [node, uids] of agreed) {
        const pods = uids.map(podOf).filter((one) => one !== undefined);
        // Drop the node if the extender named no victims, or a victim that no longer exists.
        if (left.has(node) && pods.length > 0 && pods.length === uids.length)
          kept.set(node, { pods, violations: left.get(node)!.violations });
      }
      left = kept;
    }
    return new Map([...left].map(([node, { pods }]) => [node, pods]));
  }

  /** Wraps the bind plugin, so that a binding extender handles the pods that it manages. */
  bindThrough(plugin: Plugin): Plugin {
    const binder = this.#all.find(({ binds }) => binds);
    const { bind } = plugin;
    if (!binder || !bind) return plugin;
    const bindOne = async (placement: Parameters<typeof bind>[0][number]) => {
      if (binder.concerns(placement.pod.shape)) {
        const bound = await unlessIgnorable(binder, async () => {
          await binder.bind(placement);
          return true;
        }).catch((error: Error) => error);
        if (bound) return bound === true ? undefined : bound;
      }
      return (await bind([placement]))[0];
    };
    return {
      ...plugin,
      async bind(placements) {
        if (!placements.some(({ pod }) => binder.concerns(pod.shape))) return bind(placements);
        return Promise.all(placements.map(bindOne));
      },
    };
  }

  close(): void {
    for (const one of this.#all) one.close();
  }
}

async function unlessIgnorable<T>(extender: Extender, ask: () => Promise<T>): Promise<T | undefined> {
  try {
    return await ask();
  } catch (error) {
    if (extender.isIgnorable) return undefined;
    throw error;
  }
}
