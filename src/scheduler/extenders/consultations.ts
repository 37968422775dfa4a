/**
 * Makes the filter, prioritize and preempt calls to the extenders for one pod at a time, because they expect this from
 * kube-scheduler. Pods that need no extender are decided meanwhile.
 */
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { Semaphore } from '../../lib/async/semaphore.ts';
import { isQuestion, type Outcome, type Question, type SchedulingCore, type Unplaced } from '../core.ts';
import type { Placement, Way } from '../framework/plugin.ts';
import type { PodInfo } from '../types.ts';
import type { Extenders } from './extenders.ts';

export interface ConsultationsOptions {
  readonly core: SchedulingCore;
  readonly extenders: Extenders;
  readonly podOf: (key: string) => Pod | undefined;
  readonly nodeOf: (name: string) => Node | undefined;
  readonly settled: (outcome: Placement | Unplaced) => void;
  readonly failed: (pod: PodInfo, error: Error) => void;
}

export class Consultations {
  readonly #options: ConsultationsOptions;
  readonly #turns = new Semaphore(1);

  constructor(options: ConsultationsOptions) {
    this.#options = options;
  }

  ask({ pod }: Question): void {
    void this.#turns.run(() => this.#settle(pod));
  }

  async #settle(pod: PodInfo): Promise<void> {
    const { core, settled, failed } = this.#options;
    try {
      // Decide again, because other pods may have been placed while this one waited for its turn.
      let outcome = core.again(pod);
      while (outcome && isQuestion(outcome)) outcome = await this.#answer(outcome);
      if (outcome) settled(outcome);
    } catch (error) {
      failed(pod, error as Error);
    }
  }

  async #answer(question: Question): Promise<Outcome | undefined> {
    const { core, extenders, podOf, nodeOf } = this.#options;
    const { about, nodes, ways } = question;
    const object = podOf(about.key);
    if (!object) return core.again(question.pod);
    if (nodes) {
      const objects = nodes.map(({ name }) => nodeOf(name)).filter((node) => node !== undefined);
      return core.judgedNodes(question, await extenders.judgeNodes(about.shape, object, objects));
    }
    const places = new Map(ways.map((way) => [way.node.name, way]));
    const infos = new Map(ways.flatMap(({ node }) => [...node.pods.values()].map((one) => [one.uid, one] as const)));
    const victims = new Map(ways.map((way) => [way.node.name, this.#victimsOf(way)]));
    const agreed = await extenders.judgeVictims(about.shape, object, victims, (uid) =>
      podOf(infos.get(uid)?.key ?? ''),
    );
    const left: Way[] = [];
    for (const [name, way] of places) {
      const leaving = agreed.get(name)?.map(({ metadata }) => infos.get(metadata?.uid ?? '')!);
      if (leaving) left.push({ ...way, victims: leaving });
    }
    return core.judgedWays(question, question.diagnosis, left);
  }

  #victimsOf({ victims, violations }: Way) {
    const pods = victims.map(({ key }) => this.#options.podOf(key)).filter((pod) => pod !== undefined);
    return { pods, violations };
  }
}
