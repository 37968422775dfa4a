/** Benchmarks the Kubernetes API of one API server, with JSON over HTTP/1.1. */
import { setTimeout as sleep } from 'node:timers/promises';
import type { ConfigMap } from '../../../src/api/generated/types/core-v1.ts';
import { resources } from '../../../src/api/types.ts';
import { HttpClient } from '../../../src/client/http-client.ts';
import { namespace, plainDeployment } from '../../node/plain-deployment.ts';
import { quantiles } from '../../node/results.ts';
import { less, median, more, type Note } from '../figures.ts';
import type { RunningCluster } from '../systems/types.ts';
import { elapsedMs, inParallel } from './in-parallel.ts';

const warmUpPods = 2_000;
const measuredPods = 3_000;
const watchers = 1_000;
const warmUpWrites = 10;
const measuredWrites = 1_000;
const writePauseMs = 100;

export async function loadApi({ access }: RunningCluster, note: Note): Promise<void> {
  const client = new HttpClient(access);
  const send = (path: string) => client.transport.send({ method: 'GET', path });
  try {
    const spec = { ...plainDeployment('', 0).spec!.template.spec!, schedulerName: 'none' };
    const create = (name: string) =>
      client.create(resources.pods, { apiVersion: 'v1', kind: 'Pod', metadata: { name, namespace }, spec });
    await inParallel(warmUpPods, 16, (index) => create(`warm-up-${index}`));
    note(more('Pod creates, 16 connections', 'per s'), await inParallel(measuredPods, 16, (at) => create(`pod-${at}`)));
    const pods = `/api/v1/namespaces/${namespace}/pods`;
    note(more('Pod gets, 1 connection', 'per s'), await inParallel(2_000, 1, (index) => send(`${pods}/pod-${index}`)));
    const listsMs: number[] = [];
    await inParallel(5, 1, async () => listsMs.push(await elapsedMs(() => send(pods))));
    note(less('List of 5,000 pods', 'ms'), median(listsMs));
    const { p50, p99 } = quantiles(await fanOutMs(client));
    note(less('Write to 1,000 watchers, median', 'ms'), p50);
    note(less('Write to 1,000 watchers, p99', 'ms'), p99);
  } finally {
    client.close();
  }
}

/**
 * Returns the delays from the start of each write until each watcher receives its event. Every watcher has its own
 * connection.
 */
async function fanOutMs(client: HttpClient): Promise<number[]> {
  const key = { namespace, name: 'watched' };
  const { metadata } = await client.create<ConfigMap>(resources.configMaps, {
    apiVersion: 'v1',
    kind: 'ConfigMap',
    metadata: key,
  });
  const query = `watch=true&fieldSelector=metadata.name%3D${key.name}&resourceVersion=${metadata?.resourceVersion}`;
  const path = `/api/v1/namespaces/${namespace}/configmaps?${query}`;
  const newline = 0x0a;
  let delaysMs: number[] = [];
  let startMs = 0;
  let seen = Promise.withResolvers<void>();
  await inParallel(watchers, 16, async () => {
    const stream = await client.transport.stream({ method: 'GET', path });
    stream
      .on('error', (error) => seen.reject(error))
      .on('end', () => seen.reject(new Error('a watch closed before the measurement finished')));
    stream.on('data', (chunk: Buffer) => {
      if (chunk.at(-1) === newline && delaysMs.push(performance.now() - startMs) % watchers === 0) seen.resolve();
    });
  });
  for (let number = 0; number < warmUpWrites + measuredWrites; number++) {
    await sleep(writePauseMs);
    if (number === warmUpWrites) delaysMs = [];
    seen = Promise.withResolvers();
    startMs = performance.now();
    const data = { value: String(number).padEnd(256, 'x') };
    await Promise.all([seen.promise, client.patch(resources.configMaps, key, 'merge', { data })]);
  }
  return delaysMs;
}
