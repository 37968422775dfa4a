/** Adapts the scheduler's core for a replay. Preempted pods disappear at once. */
import type { Pod } from '../../api/generated/types/core-v1.ts';
import { ManualClock } from '../../lib/clock.ts';
import { defaultProfiles } from '../configuration/read.ts';
import { SchedulingCore } from '../core.ts';
import { PodReader, podKey, toNodeFacts } from '../pod-info.ts';
import { longestBackoffMs } from '../queue.ts';
import type { Journal } from './journal.ts';
import type { Target } from './replay.ts';

/**
 * Returns the scheduler's core as a replay target. `run` is part of the pods' UIDs, so that they differ between runs,
 * as with an API server.
 */
export function coreTarget(journal: Journal, run: number): Target {
  const clock = new ManualClock();
  const core = new SchedulingCore({ profiles: defaultProfiles({}), clock, wake: () => undefined });
  const reader = new PodReader();
  const nodes = new Map<string, ReturnType<typeof toNodeFacts>>();
  const remove = (key: string) => {
    core.removePod(key);
    journal.gone(key.slice(key.indexOf('/') + 1));
  };
  const decide = () => {
    for (let outcome = core.next(); outcome; outcome = core.next()) {
      if (outcome.nodeName !== undefined) journal.placed(outcome.pod.name, outcome.nodeName);
      else for (const { key } of outcome.victims ?? []) remove(key);
    }
  };
  return {
    addNodes(added) {
      for (const node of added) {
        const facts = toNodeFacts(node);
        nodes.set(facts.name, facts);
        core.setNode(facts);
      }
    },
    addOwner: ({ name }) => name,
    create(pod: Pod) {
      core.setWaiting(reader.read({ ...pod, metadata: { ...pod.metadata, uid: `${run}-${podKey(pod)}` } }));
      decide();
    },
    cordon: (name) => core.setNode({ ...nodes.get(name)!, unschedulable: true }),
    remove: (pod) => remove(podKey(pod)),
    settle() {
      clock.advance(longestBackoffMs);
      decide();
    },
  };
}
