import { existsSync, mkdtempSync, rmSync, statSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { LogPipeline } from '../api/log-pipelines/types.ts';
import { systemClock } from '../lib/clock.ts';
import { LogAgent, type LogAgentOptions } from './log-agent.ts';
import { OutputError } from './outputs/output.ts';
import type { LoggedPod } from './pod-choice.ts';
import { ContainerWriter } from './testing/container-writer.ts';
import { MemoryOutput } from './testing/memory-output.ts';

const pod: LoggedPod = {
  namespace: 'shop',
  name: 'web',
  uid: 'u1',
  labels: { app: 'web' },
  annotations: {},
  images: { main: 'web:1' },
};
const logger = { info() {}, warn() {}, error() {}, debug() {}, child: () => logger } as never;
const numbered = (from: number, to: number) => Array.from({ length: to - from }, (_, i) => `line ${from + i}`);

function pipelineOf(spec: Partial<LogPipeline['spec']> = {}, metadata: LogPipeline['metadata'] = {}): LogPipeline {
  return {
    metadata: { name: 'all', namespace: 'kube-system', uid: 'p1', ...metadata },
    spec: { output: { type: 'memory' }, ...spec },
  };
}

let folder: string;
let output: MemoryOutput;
let pods: Map<string, LoggedPod>;
let agents: LogAgent[];

beforeEach(() => {
  folder = mkdtempSync(join(tmpdir(), 'logs-'));
  output = new MemoryOutput();
  pods = new Map([[pod.uid, pod]]);
  agents = [];
});

afterEach(async () => {
  for (const agent of agents) await agent.stop();
  rmSync(folder, { recursive: true, force: true });
});

const logsRoot = () => join(folder, 'pods');
const writer = (attempt = 0, of = pod) => new ContainerWriter(logsRoot(), of, 'main', attempt);

async function start(options: Partial<LogAgentOptions> = {}, pipelines = [pipelineOf()]): Promise<LogAgent> {
  const agent = new LogAgent({
    node: 'worker-1',
    logsRoot: logsRoot(),
    dataDir: join(folder, 'data'),
    maxKeptBytes: 1024 * 1024,
    removedPodLogMs: 0,
    podOf: (uid) => pods.get(uid),
    createOutput: () => output,
    onState() {},
    clock: systemClock,
    logger,
    ...options,
  });
  agents.push(agent);
  await agent.setPipelines(pipelines);
  return agent;
}

/** Stops the agent and starts a new one from its state on disk. */
async function restart(agent: LogAgent): Promise<LogAgent> {
  await agent.stop();
  agents.splice(agents.indexOf(agent), 1);
  return start();
}

describe('LogAgent', () => {
  it('sends every line once, through rotations, restarts of the container and of the agent', async () => {
    const first = writer();
    first.write(numbered(0, 100));
    let agent = await start();
    await output.received(100);
    first.write(numbered(100, 200));
    first.rotate();
    first.write(numbered(200, 300));
    await output.received(300);
    agent = await restart(agent);
    first.write(numbered(300, 400));
    const second = writer(1);
    second.write(numbered(400, 500));
    await agent.podChanged(pod.uid);
    await output.received(500);
    expect(output.texts).toEqual(numbered(0, 500));
    expect(new Set(output.records.map(({ id }) => id)).size).toBe(500);
    expect(output.records[0]?.source).toMatchObject({ pod: 'web', container: 'main', attempt: 0, image: 'web:1' });
    expect(output.records[499]?.source.attempt).toBe(1);
  });

  it('keeps an unsent rotated file while the receiver is down, and deletes it once it has been sent', async () => {
    const container = writer();
    output.isAway = true;
    const agent = await start();
    container.write(numbered(0, 100));
    const rotated = container.rotate();
    container.write(numbered(100, 200));
    await agent.podChanged(pod.uid);
    expect(await agent.files.isSent(rotated)).toBe(false);
    expect(await agent.files.mayDelete(rotated)).toBe(false);
    output.isAway = false;
    await output.received(200);
    expect(output.texts).toEqual(numbered(0, 200));
    await expect.poll(() => agent.files.isSent(rotated)).toBe(true);
    await agent.files.look();
    expect(existsSync(rotated)).toBe(false);
  });

  it('reports the exact number of lines that were lost when the disk limit is exceeded', async () => {
    const container = writer();
    output.isAway = true;
    const totals: number[] = [];
    const agent = await start({ maxKeptBytes: 10, onDropped: (_, { events }) => totals.push(events) });
    container.write(numbered(0, 123));
    const rotated = container.rotate();
    container.write(numbered(123, 200));
    await agent.podChanged(pod.uid);
    await agent.files.mayDelete(rotated);
    await agent.files.look();
    expect(existsSync(rotated)).toBe(false);
    output.isAway = false;
    await output.received(78);
    const gaps = output.records.filter(({ fields }) => 'missingLines' in fields);
    expect(gaps.map(({ fields }) => fields.missingLines)).toEqual([123]);
    expect(output.records.filter((one) => !gaps.includes(one)).map(({ text }) => text)).toEqual(numbered(123, 200));
    expect(totals).toEqual([123]);
  });

  it('counts a refused event once even if its batch is read again, and keeps the total across restarts', async () => {
    const totals: number[] = [];
    const attempted = Promise.withResolvers<void>();
    const send = async (): Promise<void> => {
      attempted.resolve();
      throw new OutputError('refused', { refusedCount: 1, isTemporary: output.isAway, again: [1], retryAfterMs: 1e6 });
    };
    const options: Partial<LogAgentOptions> = {
      createOutput: () => ({ send, close: async () => undefined }),
      onDropped: (_, { events }) => totals.push(events),
    };
    const stop = () => agents.pop()!.stop();
    writer().write(['bad', 'good']);
    output.isAway = true;
    await start(options);
    await attempted.promise;
    await setImmediate();
    await stop();
    output.isAway = false;
    await start(options);
    await expect.poll(() => totals, { timeout: 30_000 }).toEqual([1]);
    await stop();
    await start(options);
    expect(totals).toEqual([1, 1]);
    await stop();
    await start(options, [pipelineOf({}, { uid: 'created again' })]);
    expect(totals).toEqual([1, 1]);
  });

  it('sends all logs of a deleted pod, and then deletes them', async () => {
    const container = writer();
    output.isAway = true;
    const agent = await start();
    container.write(numbered(0, 50));
    await agent.podChanged(pod.uid);
    await agent.podRemoved(pod);
    expect(existsSync(container.folder)).toBe(false);
    pods.clear();
    await agent.files.look();
    output.isAway = false;
    await output.received(50);
    expect(output.texts).toEqual(numbered(0, 50));
    expect(output.records[0]?.source.labels).toEqual({ app: 'web' });
    const removed = join(logsRoot(), '.removed');
    await expect
      .poll(async () => {
        await agent.files.look();
        return statSync(removed).nlink;
      })
      .toBe(2);
  });

  it("picks up a pod's metadata when it arrives or changes later", async () => {
    pods.clear();
    writer().write(numbered(0, 10));
    const selector = { matchLabels: { app: 'web' } };
    const agent = await start({}, [pipelineOf({ pods: { selector } })]);
    pods.set(pod.uid, pod);
    await agent.podChanged(pod.uid);
    await output.received(10);
    pods.set(pod.uid, { ...pod, labels: { app: 'web', tier: 'front' } });
    await agent.podChanged(pod.uid);
    writer().write(numbered(10, 20));
    await output.received(20);
    expect(output.texts).toEqual(numbered(0, 20));
    expect(output.records[19]?.source.labels).toEqual({ app: 'web', tier: 'front' });
  });

  it('skips opted-out pods, other namespaces, and lines older than the pipeline', async () => {
    const silent = { ...pod, uid: 'u2', name: 'silent', annotations: { 'trimast.io/logs': 'off' } };
    const other = { ...pod, uid: 'u3', name: 'other', namespace: 'bank' };
    for (const one of [silent, other]) {
      pods.set(one.uid, one);
      writer(0, one).write(['not to be seen']);
    }
    writer().write(['seen']);
    await start({}, [pipelineOf({}, { name: 'own', namespace: 'shop' })]);
    await output.received(1);
    const later = new Date(Date.now() + 3_600_000).toISOString();
    const all = new MemoryOutput();
    await start({ createOutput: () => all, dataDir: join(folder, 'other') }, [
      pipelineOf({}, { creationTimestamp: later }),
    ]);
    await new Promise((resolve) => setTimeout(resolve, 300));
    expect(output.texts).toEqual(['seen']);
    expect(all.texts).toEqual([]);
  });
});
