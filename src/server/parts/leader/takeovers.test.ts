/**
 * Changes the leader at arbitrary moments while workloads change, in this process, with the real API, store,
 * controllers and scheduler. A new leader finds only committed state, and late writes of the old leader are refused by
 * their term. TRIMAST_TAKEOVERS sets the number of leader changes, and TRIMAST_SEED seeds the random choices.
 */
import { afterEach, expect, test } from 'vitest';
import type { Node, Pod } from '../../../api/generated/types/core-v1.ts';
import { isReason } from '../../../api/status.ts';
import { resources } from '../../../api/types.ts';
import { createLocalClient } from '../../../apiserver/local-client.ts';
import { admin, createTestApi } from '../../../apiserver/testing/test-api.ts';
import { Judge } from '../../../chaos/workloads/judge.ts';
import { ObjectLog } from '../../../chaos/workloads/object-log.ts';
import { RestlessClient, unsettled, watchedKinds } from '../../../chaos/workloads/restless-client.ts';
import { InformerSet } from '../../../client/informer-set.ts';
import type { ApiClient } from '../../../client/types.ts';
import { headSuffices, keptParts, startControllers } from '../../../controllers/index.ts';
import { silentLogger as logger } from '../../../lib/logger.ts';
import { Prng } from '../../../lib/prng.ts';
import { KnownCluster } from '../../../scheduler/known-cluster.ts';
import { startScheduler } from '../../../scheduler/scheduler.ts';

const takeovers = Number(process.env.TRIMAST_TAKEOVERS ?? 8);
const seed = Number(process.env.TRIMAST_SEED ?? 1);
/** The number of leader changes between two convergence checks. */
const leadersPerRound = 4;
const mostChangesPerLeader = 80;
const settleMs = 240_000;
const nodes = ['n1', 'n2', 'n3'];
const namespace = 'default';

const running = new Set<AbortController>();
afterEach(() => {
  for (const one of running) one.abort();
});

function begin(): AbortController {
  const controller = new AbortController();
  running.add(controller);
  return controller;
}

/** Simulates nodes: runs bound pods, completes those that sleep briefly, and removes deleted ones. */
async function playNodes(client: ApiClient, log: ObjectLog): Promise<void> {
  for (const name of nodes) {
    await client.create<Node>(resources.nodes, { apiVersion: 'v1', kind: 'Node', metadata: { name } });
    const conditions = [{ type: 'Ready', status: 'True' }];
    await client.patch(resources.nodes, { name }, 'strategic', { status: { conditions } }, 'status');
  }
  const work = async ({ metadata, spec, status }: Pod) => {
    const key = { namespace, name: metadata!.name! };
    const tell = (phase: string, ready: string) => {
      const patch = {
        metadata: { uid: metadata!.uid },
        status: { phase, conditions: [{ type: 'Ready', status: ready }] },
      };
      return client.patch(resources.pods, key, 'strategic', patch, 'status');
    };
    const preconditions = { uid: metadata!.uid };
    if (metadata?.deletionTimestamp) await client.delete(resources.pods, key, { gracePeriodSeconds: 0, preconditions });
    else if (status?.phase === 'Pending') await tell('Running', 'True');
    else if (status?.phase === 'Running' && spec?.restartPolicy === 'Never') await tell('Succeeded', 'False');
  };
  log.listen(({ resource, isGone, object }) => {
    if (resource !== 'pods' || isGone || !(object as Pod).spec?.nodeName) return;
    work(object as Pod).catch((error: unknown) => {
      if (!isReason(error, 'NotFound') && !isReason(error, 'Conflict')) throw error;
    });
  });
}

test(`${takeovers} takeovers while workloads change (seed ${seed}): nothing is created, bound or run twice`, async () => {
  const prng = new Prng(seed);
  const { api, client, proposer } = await createTestApi();
  const log = new ObjectLog(new Map([['master', client]]), namespace);
  await log.start(watchedKinds);
  await playNodes(client, log);
  const judge = new Judge();
  const restless = new RestlessClient(client, namespace, prng);

  /** Simulates a follower that has already filled its scheduler's caches. */
  const prepare = () => {
    const leading = begin();
    const informers = new InformerSet({
      client,
      signal: leading.signal,
      logger,
      keep: keptParts,
      headSuffices,
      hasBookmarksOnDemand: true,
    });
    return { leading, informers, known: new KnownCluster({ informers }) };
  };
  let next = prepare();
  const lead = async (term: number): Promise<AbortController> => {
    const { leading, informers, known } = next;
    next = prepare();
    const { signal } = leading;
    const context = { client: createLocalClient(api, { user: admin, fenceTerm: term }), term, signal };
    void startScheduler(context, { informers, known }, logger);
    const options = {
      nodeLifecycle: { lastSeen: async (names: readonly string[]) => names.map(() => 0) },
      network: { podCidr: '10.244.0.0/16', nodeCidrMaskSize: 24 },
      caPem: 'PEM',
      informers,
    };
    await startControllers(context, options, logger);
    return leading;
  };
  const changes = (count: number) =>
    new Promise<void>((resolve) => {
      let left = count;
      const ignore = log.listen(() => {
        if (--left > 0) return;
        ignore();
        resolve();
      });
    });

  let leader = await lead(1);
  for (let term = 2; term <= takeovers + 1; ) {
    const stop = begin();
    const working = restless.work(5, stop.signal);
    for (let i = 0; i < leadersPerRound && term <= takeovers + 1; i++, term++) {
      await changes(prng.integer(1, mostChangesPerLeader));
      proposer.setTerm(term);
      const last = leader;
      // The old leader is either killed, or slow to learn that it was deposed.
      if (prng.chance(0.5)) last.abort();
      leader = await lead(term);
      last.abort();
    }
    stop.abort();
    await working;
    await expect.poll(() => unsettled(log), { timeout: settleMs }).toEqual([]);
    for (const change of await log.take(client)) judge.see(change);
    expect(judge.findings).toEqual([]);
  }
  expect(Math.min(...Object.values(judge.seen))).toBeGreaterThan(takeovers);
  leader.abort();
  await log.stop();
}, 600_000);
