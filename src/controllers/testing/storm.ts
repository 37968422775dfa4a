/**
 * Runs a controller under seeded random faults (a storm): pods start, fail and are deleted at any time, and any write
 * may coincide with a leader change. The faults then stop, and the controller runs until the test's `isSettled` is
 * true.
 */
import type { Node, Pod } from '../../api/generated/types/core-v1.ts';
import { ApiError, isReason } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { EventRecorder } from '../../client/events.ts';
import { InformerSet } from '../../client/informer-set.ts';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import type { ApiClient } from '../../client/types.ts';
import { type ManualClock, systemClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { Prng } from '../../lib/prng.ts';
import type { ControllerContext } from '../runtime/context.ts';
import type { Runnable } from '../runtime/control-loop.ts';
import { isFinished } from '../shared/pods.ts';
import { timestamp } from '../shared/time.ts';

export interface StormOptions {
  readonly seed: number;
  /** A client with pre-seeded objects. Defaults to an empty one. */
  readonly client?: FakeApiClient;
  readonly controller: (context: ControllerContext) => Runnable;
  /**
   * Advanced after every event, so that the controller's timers do not wait in real time. The client should use the
   * same clock. If absent, the system clock is used.
   */
  readonly clock?: ManualClock;
  /** User actions, run in order with random events in between. */
  readonly acts: readonly ((client: FakeApiClient) => unknown)[];
  /** The number of random events after each action. Default 25. */
  readonly eventsPerAct?: number;
  /** Called after every event. */
  readonly invariant?: (client: FakeApiClient) => void;
  /**
   * Returns the phase in which a running pod ends after the storm. If the option is absent or returns undefined, the
   * pod keeps running.
   */
  readonly ending?: (pod: Pod) => 'Succeeded' | 'Failed' | undefined;
  /**
   * Returns the phase in which a bound pod ends when a random event ends it during the storm, or undefined to leave the
   * pod alone. Defaults to 'Failed'.
   */
  readonly stormyEnding?: (pod: Pod, random: Prng) => 'Succeeded' | 'Failed' | undefined;
  readonly isSettled: (client: FakeApiClient) => boolean;
}

const chanceOfCrash = 0.08;
const stormyStepMs = 1_000;
const calmStepMs = 5_000;
const writes = new Set<string>(['create', 'update', 'patch', 'delete', 'deleteCollection', 'createCopies']);

export async function storm(options: StormOptions): Promise<FakeApiClient> {
  const {
    seed,
    client = new FakeApiClient(),
    acts,
    eventsPerAct = 25,
    invariant,
    ending,
    stormyEnding = () => 'Failed' as const,
  } = options;
  const random = new Prng(seed);
  let isStormy = true;
  let leader = lead();

  /** Starts a new leader with its own caches. Once it is deposed, its requests with a verb in `writes` are rejected. */
  function lead(): AbortController {
    const end = new AbortController();
    const fenced = new Proxy(client, {
      get(target, verb) {
        const method = Reflect.get(target, verb) as (...args: unknown[]) => unknown;
        if (typeof method !== 'function') return method;
        if (!writes.has(String(verb))) return method.bind(target);
        return async (...args: unknown[]) => {
          if (end.signal.aborted) throw new ApiError('Conflict', 'deposed');
          if (!isStormy || !random.chance(chanceOfCrash)) return method.apply(target, args);
          // Half of the time the write is applied although the controller sees an error.
          if (random.chance(0.5)) await method.apply(target, args);
          if (!end.signal.aborted) {
            end.abort();
            // Let accepted writes be applied before the next leader reads.
            setImmediate(() => {
              leader = lead();
            });
          }
          throw new ApiError('Conflict', 'deposed');
        };
      },
    }) as ApiClient;
    const { signal } = end;
    const logger = silentLogger;
    const clock = options.clock ?? systemClock;
    const informers = new InformerSet({ client: fenced, signal, logger, clock });
    const recorderFor = (component: string) => new EventRecorder({ client, component, logger, clock, delayMs: 0 });
    void options
      .controller({ client: fenced, clientOf: () => fenced, informers, signal, clock, logger, recorderFor })
      .run();
    return end;
  }

  for (const act of acts) {
    await act(client);
    for (let event = 0; event < eventsPerAct; event++) {
      const pods = client.all<Pod>(resources.pods);
      if (pods.length > 0) await befall(client, random.pick(pods), random, stormyEnding).catch(ignoreLate);
      await client.idle(random.integer(0, 5));
      options.clock?.advance(random.integer(0, stormyStepMs));
      invariant?.(client);
    }
  }
  isStormy = false;
  while (!options.isSettled(client)) {
    for (const pod of client.all<Pod>(resources.pods)) await goOn(client, pod, ending).catch(ignoreLate);
    await client.idle(5);
    options.clock?.advance(calmStepMs);
    invariant?.(client);
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
  leader.abort();
  return client;
}

/** Ignores errors which mean that the pod was deleted or bound before the random event reached it. */
function ignoreLate(error: unknown): void {
  if (!isReason(error, 'NotFound') && !isReason(error, 'Conflict')) throw error;
}

async function befall(
  client: FakeApiClient,
  pod: Pod,
  random: Prng,
  ending: (pod: Pod, random: Prng) => 'Succeeded' | 'Failed' | undefined,
): Promise<void> {
  if (random.chance(0.5)) return goOn(client, pod, undefined);
  if (random.chance(0.3)) return client.delete(resources.pods, keyOfPod(pod));
  const phase = pod.spec?.nodeName ? ending(pod, random) : undefined;
  if (phase && !isFinished(pod)) setPhase(client, pod, phase);
}

/**
 * Advances a pod one step: bound, then ready, then finished if `ending` returns a phase. A terminating pod is deleted
 * without a grace period.
 */
async function goOn(client: FakeApiClient, pod: Pod, ending: StormOptions['ending']): Promise<void> {
  if (pod.metadata?.deletionTimestamp) {
    if (pod.metadata.deletionGracePeriodSeconds !== 0)
      await client.delete(resources.pods, keyOfPod(pod), { gracePeriodSeconds: 0 });
  } else if (!pod.spec?.nodeName) await client.bind(keyOfPod(pod), wantedNode(pod) ?? 'n0');
  else if (pod.status?.phase === 'Pending') setPhase(client, pod, 'Running');
  else if (pod.status?.phase === 'Running') {
    const phase = ending?.(pod);
    if (phase) setPhase(client, pod, phase);
  }
}

function setPhase(client: FakeApiClient, pod: Pod, phase: string): void {
  client.change<Pod>(resources.pods, keyOfPod(pod), (changed) => {
    const status = phase === 'Running' ? 'True' : 'False';
    changed.status = { phase, conditions: [{ type: 'Ready', status, lastTransitionTime: timestamp(0) }] };
  });
}

function wantedNode({ spec }: Pod): string | undefined {
  const required = spec?.affinity?.nodeAffinity?.requiredDuringSchedulingIgnoredDuringExecution;
  return required?.nodeSelectorTerms[0]?.matchFields?.[0]?.values?.[0];
}

function keyOfPod({ metadata }: Pod) {
  return { namespace: metadata?.namespace, name: metadata!.name! };
}

export function seedNodes(client: FakeApiClient, count: number): void {
  for (let index = 0; index < count; index++)
    client.seed<Node>(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata: { name: `n${index}` }, spec: {} });
}
