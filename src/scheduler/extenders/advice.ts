/** The extenders' verdicts on one pod, and the plugin that applies them synchronously during the decision. */
import { definePlugin, finalRefusal, type Plugin, type Refusal, refusal } from '../framework/plugin.ts';
import type { PodInfo } from '../types.ts';

export interface Said {
  /** The score of each node that passed. */
  readonly scores: ReadonlyMap<string, number>;
  /** The reason for each node that failed. */
  readonly failed: ReadonlyMap<string, { readonly reason: string; readonly isFinal: boolean }>;
}

const unasked = refusal('node(s) became feasible after the extenders were called');

/** The verdicts of one scheduling attempt. They may come from several requests, each about some of the nodes. */
export class Advice {
  readonly scores = new Map<string, number>();
  readonly #refusals = new Map<string, Refusal>();
  /** Reuses one Refusal object per reason, so that nodes can be grouped by it. */
  readonly #known = new Map<string, Refusal>();
  /** Whether this attempt will make no further requests. */
  isComplete = false;

  add({ scores, failed }: Said): void {
    for (const [node, score] of scores) this.scores.set(node, score);
    for (const [node, { reason, isFinal }] of failed) {
      const key = `${isFinal} ${reason}`;
      const known = this.#known.get(key) ?? (isFinal ? finalRefusal(reason) : refusal(reason));
      this.#known.set(key, known);
      this.#refusals.set(node, known);
    }
  }

  refusalOf(node: string): Refusal | undefined {
    return this.#refusals.get(node) ?? (this.isComplete && !this.scores.has(node) ? unasked : undefined);
  }
}

export function extenderPlugin(adviceOf: (pod: PodInfo) => Advice | undefined): Plugin {
  return definePlugin<Advice, Advice>({
    name: 'Extenders',
    preFilter(pod) {
      const advice = adviceOf(pod);
      return advice ? { state: advice } : 'skip';
    },
    filter: (_pod, node, advice) => advice.refusalOf(node.name),
    preScore: (pod) => adviceOf(pod),
    score: (_pod, node, { scores }) => scores.get(node.name) ?? 0,
  });
}
