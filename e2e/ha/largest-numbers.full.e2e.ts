/**
 * Sets each integer field of the kinds in `workloadKinds` to the largest candidate value that the API accepts, on
 * masters with 512 MiB of heap.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { afterAll, afterEach, beforeAll, expect, test, vi } from 'vitest';
import type { Event } from '../../src/api/generated/types/core-v1.ts';
import { isReason } from '../../src/api/status.ts';
import { type KubernetesObject, resources } from '../../src/api/types.ts';
import { HttpClient } from '../../src/client/http-client.ts';
import { loadKubeconfig } from '../../src/client/kubeconfig.ts';
import { Cluster, waitFor } from '../support/cluster.ts';
import { integerFields, maxInt32, withField, workload, workloadKinds } from '../support/integer-fields.ts';

const namespace = 'default';
const timeout = 600_000;
const maxInt64 = (JSON as unknown as { rawJSON(text: string): unknown }).rawJSON('9223372036854775807');
/** Candidate values in descending order: type limits, then validation limits. The first accepted value is used. */
const maxima = [
  maxInt64,
  Number.MAX_SAFE_INTEGER,
  2 ** 32,
  maxInt32,
  maxInt32 - 1,
  7_862_400,
  65_535,
  10_000,
  3_600,
  1_800,
  599,
  511,
  255,
  100,
  30,
  1,
  0,
];
/**
 * Matches the refusals that are expected for every candidate value. They concern fields that a new object may not set,
 * or may set only together with other fields.
 */
const neverAccepted =
  /ephemeralContainers|activeDeadlineSeconds in \w+ is not|readinessProbe\.termination|volumeClaimTemplate\.metadata|metrics\.(external|object|pods)/;

const cluster = new Cluster();
let client: HttpClient;
const probes = { answered: 0, slowestMs: 0, failures: [] as string[] };
const ending = new AbortController();

async function probe(): Promise<void> {
  const prober = new HttpClient(loadKubeconfig(cluster.kubeconfig));
  while (!ending.signal.aborted) {
    const startedMs = performance.now();
    const patch = { metadata: { annotations: { probe: String(probes.answered) } } };
    await prober.patch(resources.namespaces, { name: 'kube-public' }, 'merge', patch).then(
      () => probes.answered++,
      (error: unknown) => probes.failures.push(String(error)),
    );
    probes.slowestMs = Math.max(probes.slowestMs, Math.round(performance.now() - startedMs));
    await sleep(200);
  }
  prober.transport.close();
}

beforeAll(async () => {
  vi.stubEnv('NODE_OPTIONS', '--max-old-space-size=512');
  await cluster.up('--masters', '3', '--workers', '0', '--hollow', '2');
  client = new HttpClient(loadKubeconfig(cluster.kubeconfig));
  void probe();
}, timeout);

afterEach(() => {
  const failures = probes.failures.splice(0);
  expect.soft(failures, failures.join('; ')).toEqual([]);
  for (const number of [1, 2, 3]) {
    const log = readFileSync(join(cluster.dir, 'logs', `master-${number}.log`), 'utf8');
    expect(log.match(/"master started"|quarantining.*|out of memory|unexpected error.*|TimeoutOverflow.*/g)).toEqual([
      '"master started"',
    ]);
  }
});

afterAll(async () => {
  ending.abort();
  console.log(`${probes.answered} writes were answered meanwhile, the slowest in ${probes.slowestMs} ms`);
  vi.unstubAllEnvs();
  client?.transport.close();
  await cluster.destroy();
});

const create = (object: KubernetesObject) => client.create(workloadKinds[object.kind!]!, object);

/**
 * Sets the field to the first value in `maxima` that the API accepts. Returns the last error message if no value is
 * accepted.
 */
async function maximize(kind: string, path: string[], name: string): Promise<string | undefined> {
  const isStatus = path[0] === 'status';
  if (isStatus) await create(workload(kind, name));
  let refusal: string | undefined;
  for (const value of maxima) {
    const object = withField(workload(kind, name), path, value);
    try {
      if (isStatus)
        await client.patch(workloadKinds[kind]!, { namespace, name }, 'merge', { status: object.status }, 'status');
      else await create(object);
      return undefined;
    } catch (error) {
      if (!(['Invalid', 'BadRequest', 'Forbidden'] as const).some((reason) => isReason(error, reason))) throw error;
      refusal = `${kind} ${path.join('.')}: ${error}`;
    }
  }
  return refusal;
}

async function awaitPodLimit(prefix: string): Promise<void> {
  const isAtLimit = ({ involvedObject, message }: Event) =>
    `${involvedObject.name}-`.startsWith(`${prefix}-`) && message?.includes('too many Pending pods');
  const look = async () => {
    await sleep(1_000);
    return (await client.list<Event>(resources.events, { fieldSelector: 'reason=FailedCreate' })).items.some(isAtLimit);
  };
  await waitFor(`${prefix} to reach the limit of Pending pods`, look, timeout);
}

test('masters survive each integer field of a workload at the largest value that the API accepts', {
  timeout,
}, async () => {
  await create(workload('Deployment', 'target'));
  const cases = Object.keys(workloadKinds).flatMap((kind) =>
    integerFields(kind).map((path, index) => ({
      kind,
      path,
      name: `${kind.toLowerCase()}-${index}`,
      isSize: /spec\.(replicas|parallelism|minReplicas)$/.test(path.join('.')),
    })),
  );
  // Size fields are tested last, so that the other cases' pods find capacity on the nodes.
  const queue = cases.toSorted((a, b) => Number(a.isSize) - Number(b.isSize)).values();
  const refusals: string[] = [];
  const work = async () => {
    for (const { kind, path, name } of queue) {
      const refusal = await maximize(kind, path, name);
      if (refusal) refusals.push(refusal);
    }
  };
  await Promise.all(Array.from({ length: 8 }, work));
  console.log(`${cases.length} fields, of which ${refusals.length} accept no value`);
  expect.soft(refusals.filter((refusal) => !neverAccepted.test(refusal))).toEqual([]);
  // Waits until the oversized workloads reach the limit on Pending pods. StatefulSets are skipped, because an ordered
  // StatefulSet waits for each pod before it creates the next.
  for (const { kind, name } of cases.filter(({ isSize, kind }) => isSize && kind !== 'StatefulSet'))
    await awaitPodLimit(kind === 'HorizontalPodAutoscaler' ? 'target' : name);
});

test('masters survive a parallel StatefulSet and an indexed Job of the largest size', { timeout }, async () => {
  await create(workload('StatefulSet', 'parallel', { replicas: maxInt32, podManagementPolicy: 'Parallel' }));
  const successPolicy = { rules: [{ succeededIndexes: `0-${maxInt32 - 1}` }] };
  await create(
    workload('Job', 'indexed', {
      completionMode: 'Indexed',
      completions: maxInt32,
      parallelism: 100_000,
      successPolicy,
    }),
  );
  await awaitPodLimit('parallel');
  await awaitPodLimit('indexed');
});

test('the workloads of the previous tests can be deleted with their pods', { timeout }, async () => {
  const owners = Object.values(workloadKinds).toReversed();
  for (const resource of owners)
    await client.deleteCollection(resource, { namespace, propagationPolicy: 'Background', gracePeriodSeconds: 0 });
  for (const resource of owners) {
    const isEmpty = async () => (await client.list(resource, { namespace, limit: 1 })).items.length === 0;
    await waitFor(`no ${resource.resource}`, isEmpty, timeout);
  }
});
