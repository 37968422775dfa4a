/**
 * Runs Trimast's API server and the dashboard in a child process, on a single-member test store with many pods. All
 * pods are copies of one that was created through the API, so 100,000 are ready within seconds. Answers carry no
 * request ID, so the parent must send one request at a time.
 */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createSecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { pathToFileURL } from 'node:url';
import { resources } from '../../src/api/types.ts';
import { Glances } from '../../src/apiserver/dashboard/glance.ts';
import { readPages } from '../../src/apiserver/dashboard/pages.ts';
import { objectKey } from '../../src/apiserver/keys.ts';
import { startHttpHarness } from '../../src/apiserver/testing/http-harness.ts';
import { admin, namespace, pod } from '../../src/apiserver/testing/test-api.ts';
import { ensurePages } from '../../src/cli/dashboard/build-pages.ts';
import { AssignmentSource } from '../../src/dispatcher/assignment-source.ts';
import { systemClock as clock } from '../../src/lib/clock.ts';
import { silentLogger as logger } from '../../src/lib/logger.ts';

export interface Questions {
  /** Returns a single-use sign-in link. */
  readonly link: { readonly ask: undefined; readonly answer: string };
  /** Returns the URL of a separate server with a one-word page. */
  readonly plainPage: { readonly ask: undefined; readonly answer: string };
  /** Changes the pod's phase, and returns when the update started, in Unix milliseconds. */
  readonly change: { readonly ask: { readonly pod: number; readonly phase: string }; readonly answer: number };
  /** Returns the CPU time of this process so far, in milliseconds. */
  readonly cpu: { readonly ask: undefined; readonly answer: number };
}

export const namespaceCount = 20;
export const podName = (index: number) => `web-${String(index).padStart(6, '0')}`;
const nodeOf = (index: number) => `node-${String(index % nodeCount).padStart(2, '0')}`;
export const namespaceOf = (index: number) => `team-${String(index % namespaceCount).padStart(2, '0')}`;

const nodeCount = 50;
const putsAtOnce = 500;
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));

async function serve(pods: number): Promise<void> {
  await ensurePages();
  const read: Glances['read'] = (context, namespace) => glances.read(context, namespace);
  const masters = ['master-1', 'master-2', 'master-3'].map((name, index) => {
    return { name, address: `127.0.0.1:${6443 + index}`, answers: true, leads: index === 0, term: 2, revision: pods };
  });
  const debugMasters = async () => ({ masters });
  const http = await startHttpHarness({ debugMasters }, {}, [], { pages: readPages(), glances: { read } });
  const { api, client, store, proposer, find } = http;
  const signal = new AbortController().signal;
  // Caches the pods in memory, as every master does for its agents.
  const source = new AssignmentSource({ client, find, clock, logger, signal });
  const glances = new Glances({ api, client, pods: () => source.pods(), usage: async () => [] });
  for (let index = 0; index < namespaceCount; index++)
    await client.create(resources.namespaces, namespace(namespaceOf(index)));
  for (let index = 0; index < nodeCount; index++) {
    const node = await client.create(resources.nodes, { metadata: { name: nodeOf(index) } });
    await client.update(resources.nodes, { ...node, status: nodeStatus() }, 'status');
  }
  const made = await client.create(resources.pods, recordedPod());
  await client.update(resources.pods, { ...made, status: runningStatus() }, 'status');
  const original = store.get(objectKey(resources.pods, 'default', podName(0)))!;
  const text = Buffer.from(original.value).toString();
  await client.delete(resources.pods, { namespace: 'default', name: podName(0) }, { gracePeriodSeconds: 0 });
  for (let from = 0; from < pods; from += putsAtOnce) {
    const success = Array.from({ length: Math.min(putsAtOnce, pods - from) }, (_, offset) => {
      const index = from + offset;
      const value = text
        .replace('"namespace":"default"', `"namespace":"${namespaceOf(index)}"`)
        .replaceAll(podName(0), podName(index))
        .replace(nodeOf(0), nodeOf(index))
        .replace(made.metadata!.uid!, `${String(index).padStart(8, '0')}-0000-4000-8000-000000000000`);
      return {
        type: 'put' as const,
        key: objectKey(resources.pods, namespaceOf(index), podName(index)),
        value: Buffer.from(value),
      };
    });
    await store.transact({ compare: [], success });
  }
  // Free the memory of the commands that the test proposer has recorded.
  proposer.log.length = 0;
  source.start();
  while (source.pods().length < pods) await sleep(100);
  // Collect the garbage from the setup now, so that the collection is not counted as CPU time caused by the dashboard.
  globalThis.gc?.();

  const answers: {
    readonly [Name in keyof Questions]: (ask: Questions[Name]['ask']) => Promise<Questions[Name]['answer']>;
  } = {
    async link() {
      return `https://127.0.0.1:${http.server.port}/ui/#code=${http.sessions.createCode({ user: admin })}`;
    },
    async plainPage() {
      const { certFile, keyFile } = http.pki.files('master');
      const server = createSecureServer({ cert: readFileSync(certFile), key: readFileSync(keyFile) });
      server.on('request', (_, response) => {
        response.setHeader('content-type', 'text/html');
        response.end(
          '<!doctype html><title>-</title><link rel="icon" href="data:,"><div class="overview"><div class="card"><p>hello',
        );
      });
      await once(server.listen(0, '127.0.0.1'), 'listening');
      return `https://127.0.0.1:${(server.address() as AddressInfo).port}/`;
    },
    async change({ pod, phase }) {
      const place = { namespace: namespaceOf(pod), name: podName(pod) };
      const current = await client.get(resources.pods, place);
      const beganMs = Date.now();
      await client.update(resources.pods, { ...current, status: { ...runningStatus(), phase } }, 'status');
      return beganMs;
    },
    async cpu() {
      const { user, system } = process.cpuUsage();
      return (user + system) / 1_000;
    },
  };
  process.on('message', async ({ name, ask }: { name: keyof Questions; ask: never }) => {
    process.send!({ answer: await answers[name](ask) });
  });
  process.on('disconnect', () => void http.stop().finally(() => process.exit()));
  process.send!({ answer: 'ready' });
}

function recordedPod() {
  const { spec, ...rest } = pod(podName(0)) as ReturnType<typeof pod> & { spec: object };
  const labels = { app: 'web', tier: 'front', 'pod-template-hash': '7d4b9c6f5' };
  return { ...rest, metadata: { ...rest.metadata, labels }, spec: { ...spec, nodeName: nodeOf(0) } };
}

function nodeStatus(): object {
  const allocatable = { cpu: '64', memory: '256Gi', pods: '2500' };
  return { allocatable, capacity: allocatable, conditions: [{ type: 'Ready', status: 'True' }] };
}

function runningStatus(): object {
  const now = `${new Date().toISOString().slice(0, 19)}Z`;
  const types = ['PodReadyToStartContainers', 'Initialized', 'Ready', 'ContainersReady', 'PodScheduled'];
  const container = { name: 'main', image: 'busybox', imageID: 'busybox', ready: true, started: true, restartCount: 0 };
  return {
    phase: 'Running',
    conditions: types.map((type) => ({ type, status: 'True', lastTransitionTime: now })),
    podIP: '10.244.0.2',
    podIPs: [{ ip: '10.244.0.2' }],
    startTime: now,
    containerStatuses: [{ ...container, state: { running: { startedAt: now } } }],
  };
}

if (import.meta.url === pathToFileURL(process.argv[1]!).href) await serve(Number(process.argv[2]));
