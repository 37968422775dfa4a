/** Replays a scenario against a scheduler and records its decisions. */
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { Journal } from './journal.ts';
import { podOf, podsOf, type Scenario, type Workload } from './scenario.ts';

/** A cluster with a scheduler. It records every binding and removal of a pod in the journal. */
export interface Target {
  addNodes(nodes: readonly Node[]): void | Promise<void>;
  /**
   * Provides an owner for the workload's pods. On a real cluster, that is a ReplicaSet which no controller acts on.
   * @returns the UID for the pods' owner reference
   */
  addOwner(workload: Workload): string | Promise<string>;
  /** Resolves when the pod is bound or is known to be unschedulable for now. */
  create(pod: Pod): void | Promise<void>;
  cordon(node: string): void | Promise<void>;
  remove(pod: Pod): void | Promise<void>;
  /** Resolves when no pending pod can be scheduled without a further change. */
  settle(): void | Promise<void>;
}

/**
 * Runs the scenario against the scheduler that `connect` returns.
 *
 * @returns one journal line per step; see {@link Journal}
 */
export async function replay(
  { nodes, steps }: Scenario,
  connect: (journal: Journal) => Target | Promise<Target>,
): Promise<string[]> {
  const journal = new Journal(nodes.map(({ metadata }) => metadata!.name!));
  const target = await connect(journal);
  await target.addNodes(nodes);
  const pods: Pod[] = [];
  const create = async (pod: Pod) => {
    pods.push(pod);
    journal.add(pod.metadata!.name!);
    await target.create(pod);
  };
  for (const step of steps) {
    if ('create' in step) {
      const owners = new Map<Workload, string>();
      for (const workload of step.create) owners.set(workload, await target.addOwner(workload));
      for (const { workload, index } of podsOf(step.create))
        await create(podOf(workload, index, owners.get(workload)!));
    } else {
      await target.cordon(step.drain);
      const there = pods.filter(({ metadata }) => journal.nodeOf(metadata!.name!) === step.drain);
      for (const pod of there) await target.remove(pod);
      for (const pod of there) {
        const name = `${pod.metadata!.name}-again`;
        journal.copy(pod.metadata!.name!);
        await create({ ...pod, metadata: { ...pod.metadata, name } });
      }
    }
    await target.settle();
    journal.endStep();
  }
  return journal.lines;
}
