import { setImmediate as turn } from 'node:timers/promises';
import { expect, test, vi } from 'vitest';
import type { Endpoints } from '../../api/generated/types/core-v1.ts';
import type { EndpointSlice } from '../../api/generated/types/discovery-v1.ts';
import { ApiError } from '../../api/status.ts';
import { resources } from '../../api/types.ts';
import { FakeApiClient } from '../../client/testing/fake-api-client.ts';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { ensureKubernetesService, keepKubernetesService, planKubernetesService } from '../kubernetes-service.ts';
import { endpointReadiness, inactiveLimitMs, type MasterObservation } from './endpoint-readiness.ts';
import { awaitWithdrawal, propagationMs, withdrawalTimeoutMs, withdrawEndpoint } from './withdrawal.ts';

const network = { podCidr: '10.128.0.0/16', nodeCidrMaskSize: 24, serviceCidr: '10.96.0.0/16', clusterDomain: 'local' };
const key = { namespace: 'default', name: 'kubernetes' };
const masters = (...ready: (boolean | undefined)[]) => ({
  network,
  members: ready.map((one, index) => ({ apiAddress: `10.0.0.${index + 1}:6443`, ready: one })),
});
const conditions = async (client: FakeApiClient) =>
  (await client.get<EndpointSlice>(resources.endpointSlices, key)).endpoints.map((one) => one.conditions?.ready);
const health = (state: 'ready' | 'unready' | 'late' | 'unreachable') => ({ state, reason: state });

test.each<[string, MasterObservation, boolean | undefined]>([
  ['that serves', { health: health('ready') }, true],
  ['that is stopping', { health: health('unready') }, false],
  ['that has crashed', { health: health('unreachable'), inactiveMs: 0 }, false],
  ['without power', { health: health('late'), inactiveMs: inactiveLimitMs }, false],
  ['whose Raft port is cut off', { health: health('ready'), inactiveMs: inactiveLimitMs }, false],
  ['that pauses briefly', { health: health('ready'), inactiveMs: 250 }, undefined],
  ['that is busy', { health: health('late') }, undefined],
  ['whose API port refuses only the leader', { health: health('unreachable') }, undefined],
  ['that was not checked yet', {}, undefined],
])('judges the readiness of a master %s', (_, observation, ready) => {
  expect(endpointReadiness(observation)?.ready).toBe(ready);
});

test('a withdrawn master stays listed, and a new leader keeps it withdrawn until it has a verdict', async () => {
  const client = new FakeApiClient();
  await ensureKubernetesService(client, masters(true, false, true));
  await ensureKubernetesService(client, masters(undefined, undefined, true, undefined));
  expect(await conditions(client)).toEqual([true, false, true, true]);
  const { subsets } = await client.get<Endpoints>({ group: '', version: 'v1', resource: 'endpoints' }, key);
  expect(subsets?.[0]?.addresses).toHaveLength(3);
  expect(subsets?.[0]?.notReadyAddresses).toEqual([{ ip: '10.0.0.2' }]);
  await ensureKubernetesService(client, masters(true, true, true));
  expect(await conditions(client)).toEqual([true, true, true]);
});

test('if no master is ready, all endpoints stay ready', async () => {
  const client = new FakeApiClient();
  await ensureKubernetesService(client, masters(false, false));
  expect(await conditions(client)).toEqual([true, true]);
});

test('a stopping leader withdraws its own endpoint, unless it is the last ready one', async () => {
  const client = new FakeApiClient();
  await ensureKubernetesService(client, masters(true, true));
  await withdrawEndpoint(client, '10.0.0.2');
  await withdrawEndpoint(client, '10.0.0.1');
  expect(await conditions(client)).toEqual([true, false]);
});

test('a withdrawal whose write fails is retried', async () => {
  const client = new FakeApiClient();
  const term = new AbortController();
  const members = masters(true, true).members.map(({ apiAddress }, id) => ({
    ...{ id, name: `m${id}`, apiAddress, grpcAddress: '', raftAddress: '' },
  }));
  const listeners: (() => void)[] = [];
  let dead = '';
  await keepKubernetesService(
    { client, signal: term.signal },
    { members, network },
    { list: () => [], others: () => [], onChange: () => undefined },
    silentLogger,
    undefined,
    { isReady: (address) => address !== dead, onChange: (listener) => void listeners.push(listener) },
  );
  await turn();
  let failures = 1;
  client.intercept = ({ verb }) => {
    if (verb === 'update' && failures-- > 0) throw new ApiError('ServiceUnavailable', 'not now');
  };
  dead = members[1]!.apiAddress;
  for (const listener of listeners) listener();
  await vi.waitFor(async () => expect(await conditions(client)).toEqual([true, false]), 10_000);
  term.abort();
});

/** Returns the result, and how long the master kept its port open. */
async function stop(withdrawnAtMs: number, hasOtherLeader = true, address = '10.0.0.2') {
  const clock = new ManualClock();
  const readSlice = async () => planKubernetesService(masters(true, clock.monotonicMs() < withdrawnAtMs)).slice;
  let result: boolean | undefined;
  void awaitWithdrawal({ address, readSlice, hasOtherLeader: () => hasOtherLeader, clock }).then((is) => (result = is));
  for (await turn(); result === undefined; await turn()) clock.advance(25);
  return [result, clock.monotonicMs()];
}

test('a stopping master waits until its endpoint is withdrawn and the nodes have seen that, but gives up if no leader withdraws it', async () => {
  expect(await stop(500)).toEqual([true, 500 + propagationMs]);
  expect(await stop(Number.POSITIVE_INFINITY)).toEqual([false, withdrawalTimeoutMs]);
  expect(await stop(Number.POSITIVE_INFINITY, false)).toEqual([false, 0]);
  expect(await stop(Number.POSITIVE_INFINITY, true, '127.0.0.1')).toEqual([true, 0]);
});
