import { beforeEach, describe, expect, it } from 'vitest';
import type { ConfigMap, PodStatus } from '../../api/generated/types/core-v1.ts';
import { ManualClock } from '../../lib/clock.ts';
import { silentLogger } from '../../lib/logger.ts';
import { DEFAULT_VERIFICATION, ImageRecords } from '../images/image-records.ts';
import { ProbeManager } from '../probes/probe-manager.ts';
import { FakeRuntime } from '../testing/fake-runtime.ts';
import { testContainer, testPod } from '../testing/pods.ts';
import { createNoStorage } from '../volumes/no-storage.ts';
import type { WorkerContext } from './context.ts';
import { ImagePuller } from './pull-image.ts';
import type { WantedPod } from './types.ts';
import { UserIds } from './user-ids.ts';
import { PodWorker } from './worker.ts';

let clock: ManualClock;
let runtime: FakeRuntime;
let statuses: PodStatus[];
let events: string[];
let gone: string[];
let configMaps: Record<string, ConfigMap>;
let worker: PodWorker;

beforeEach(() => {
  clock = new ManualClock(1_000_000);
  runtime = new FakeRuntime(() => clock.nowMs());
  statuses = [];
  events = [];
  gone = [];
  configMaps = {};
});

function context(): WorkerContext {
  const probes = new ProbeManager({ runtime, clock, onChange: () => worker.wake(), onFailure: () => undefined });
  const noDns = { servers: [], searches: [], options: [] };
  return {
    runtime,
    storage: createNoStorage(),
    probes,
    puller: new ImagePuller({
      runtime,
      records: new ImageRecords({ settings: DEFAULT_VERIFICATION, clock, logger: silentLogger }),
      signal: new AbortController().signal,
    }),
    clock,
    logger: silentLogger,
    node: {
      name: 'node-1',
      hostIp: '192.0.2.1',
      memoryBytes: 2 ** 30,
      allocatable: { cpu: '2', memory: '1Gi', ephemeralStorage: '1Gi' },
      capacity: {
        allocatable: new Map([
          ['cpu', 2000],
          ['memory', 2 ** 30],
          ['pods', 110],
        ]),
        allowedUnsafeSysctls: [],
      },
      seccompDir: '/seccomp',
      clusterDns: [],
      clusterDomain: 'cluster.local',
      hostDns: noDns,
    },
    objects: () => ({ configMap: (name) => configMaps[name], secret: () => undefined }),
    admit: () => undefined,
    judgeResize: () => ({ verdict: 'fits' }),
    userIds: new UserIds(runtime),
    recordEvent: (_pod, _type, reason) => events.push(reason),
    publish: (_pod, status) => statuses.push(status),
    gone: (pod) => gone.push(pod.metadata.name),
  };
}

function start(pod: WantedPod, more: Partial<WorkerContext> = {}): PodWorker {
  worker = new PodWorker(pod, { ...context(), ...more });
  runtime.watch(() => worker.wake());
  return worker;
}

const last = () => statuses.at(-1);
const waiting = () => last()?.containerStatuses?.[0]?.state?.waiting?.reason;

/**
 * Waits until `check` is true. The worker advances only through promises, and the test's own timeout bounds the wait.
 */
async function until(check: () => boolean): Promise<void> {
  while (!check()) await new Promise((resolve) => setImmediate(resolve));
}

/** Gives the worker every chance to do something that it should not do. */
async function settle(): Promise<void> {
  for (let i = 0; i < 50; i++) await new Promise((resolve) => setImmediate(resolve));
}

describe('PodWorker', () => {
  it('fails a restartPolicy Never pod whose running container has vanished, but restarts it on a hollow node', async () => {
    const state = { running: { startedAt: '2026-01-01T00:00:00Z' } };
    const container = {
      name: 'app',
      containerID: 'x://1',
      restartCount: 0,
      image: 'i',
      imageID: '',
      ready: true,
      state,
    };
    const status = { phase: 'Running', startTime: '2026-01-01T00:00:00Z', containerStatuses: [container] };
    const pod = { ...testPod({ restartPolicy: 'Never' }), status };
    start(pod);
    await until(() => last()?.phase === 'Failed');
    worker.abandon();
    Object.defineProperty(runtime, 'kind', { value: 'hollow' });
    start(pod);
    await until(() => runtime.calls.some((call) => call.startsWith('start app')));
  });

  it('starts the init container first, and the regular container after it has succeeded', async () => {
    start(testPod({ initContainers: [testContainer('init')] }));
    await until(() => runtime.calls.includes('start init 0'));
    await settle();
    expect(runtime.calls).toEqual(['run-sandbox 0', 'create init 0', 'start init 0']);
    runtime.exit('init', 0);
    await until(() => last()?.phase === 'Running');
    expect(runtime.calls.slice(3)).toEqual(['create app 0', 'start app 0']);
    expect(events).toEqual(['Pulled', 'Created', 'Started', 'Pulled', 'Created', 'Started']);
  });

  it('reports two statuses for a first start: creating and running', async () => {
    start(testPod({ containers: [testContainer('app'), testContainer('other')] }));
    await until(() => last()?.phase === 'Running');
    await settle();
    const told = statuses.map(({ phase, podIP, containerStatuses = [] }) => [
      phase,
      podIP,
      ...containerStatuses.map(({ state }) => Object.keys(state ?? {})[0]),
    ]);
    expect(told).toEqual([
      ['Pending', undefined, 'waiting', 'waiting'],
      ['Running', expect.any(String), 'running', 'running'],
    ]);
  });

  it('restarts with back-off, and counts the restarts', async () => {
    start(testPod());
    await until(() => last()?.phase === 'Running');
    runtime.exit('app', 1);
    await until(() => runtime.calls.includes('start app 1'));
    await until(() => last()?.containerStatuses?.[0]?.state?.running !== undefined);
    runtime.exit('app', 1);
    await until(() => waiting() === 'CrashLoopBackOff');
    await settle();
    expect(runtime.calls).not.toContain('create app 2');
    clock.advance(10_000);
    await until(() => last()?.containerStatuses?.[0]?.restartCount === 2);
    expect(events).toContain('BackOff');
  });

  it('does not lower a memory limit until the usage is below it', async () => {
    const withMemory = (memory: string) =>
      testPod({ containers: [testContainer('app', { resources: { requests: { memory }, limits: { memory } } })] });
    let usedBytes = 300;
    const applied: unknown[] = [];
    const cgroups = {
      parentOf: () => '/p',
      apply: async ({ spec }: WantedPod) => void applied.push(spec.containers[0]?.resources?.limits?.memory),
      widen: async () => undefined,
      memoryLimit: async () => 1000,
      usage: async () => ({ memoryBytes: usedBytes }),
    } as unknown as NonNullable<WorkerContext['cgroups']>;
    const resizing = () => last()?.conditions?.find(({ type }) => type === 'PodResizeInProgress');
    start(withMemory('1000'), { cgroups });
    await until(() => last()?.phase === 'Running');
    worker.update(withMemory('200'));
    await until(() => resizing()?.reason === 'Error');
    await settle();
    expect(resizing()?.message).toContain('container "app": memory limit (200) below current usage (300)');
    expect(runtime.calls.filter((call) => call.startsWith('update-resources'))).toEqual([]);
    expect(new Set(applied)).toEqual(new Set(['1000']));

    usedBytes = 100;
    clock.advance(10_000);
    await until(() => resizing() === undefined);
    expect(runtime.calls.at(-1)).toBe('update-resources app 2 200');
    expect(applied.at(-1)).toBe('200');
  });

  it('pulls the images of volumes before it creates anything for the pod', async () => {
    start(testPod({ volumes: [{ name: 'v', image: { reference: 'files:1' } }] }));
    await until(() => last()?.phase === 'Running');
    expect(runtime.calls.slice(0, 2)).toEqual(['pull files:1', 'run-sandbox 0']);
  });

  it('pulls a missing image', async () => {
    start(testPod({ containers: [testContainer('app', { image: 'other:1' })] }));
    await until(() => last()?.phase === 'Running');
    expect(runtime.calls).toContain('pull other:1');
  });

  it('reports why an image cannot be pulled, and retries', async () => {
    runtime.broken.set('pull', new Error('no such host'));
    start(testPod({ containers: [testContainer('app', { image: 'other:1' })] }));
    await until(() => waiting() === 'ErrImagePull');
    clock.advance(1_000);
    await until(() => waiting() === 'ImagePullBackOff');
    runtime.broken.clear();
    clock.advance(10_000);
    await until(() => last()?.phase === 'Running');
  });

  it('never pulls with imagePullPolicy Never', async () => {
    start(testPod({ containers: [testContainer('app', { image: 'other:1', imagePullPolicy: 'Never' })] }));
    await until(() => waiting() === 'ErrImageNeverPull');
    expect(events).toEqual(['ErrImageNeverPull', 'Failed']);
    expect(runtime.calls.filter((call) => call.startsWith('pull'))).toEqual([]);
  });

  it('reports an invalid image name, and does not pull it', async () => {
    start(testPod({ containers: [testContainer('app', { image: 'registry.example/MyApp:1' })] }));
    await until(() => waiting() === 'InvalidImageName');
    expect(events).toEqual(['InspectFailed', 'Failed']);
    expect(runtime.calls.filter((call) => call.startsWith('pull'))).toEqual([]);
  });

  it('detects an OOM kill that the runtime reports late', async () => {
    start(testPod({ restartPolicy: 'Never' }));
    await until(() => last()?.phase === 'Running');
    runtime.exit('app', 137);
    const terminated = () => last()?.containerStatuses?.[0]?.state?.terminated;
    await until(() => terminated()?.reason === 'Error');
    const [container] = runtime.containers.values();
    runtime.containers.set(container!.id, { ...container!, reason: 'OOMKilled' });
    worker.wake();
    await until(() => terminated()?.reason === 'OOMKilled');
  });

  it('waits for a ConfigMap of a volume and continues as soon as it exists', async () => {
    start(testPod({ volumes: [{ name: 'v', configMap: { name: 'config' } }] }));
    await until(() => events.includes('FailedMount'));
    expect(runtime.calls).toEqual([]);
    expect(waiting()).toBe('ContainerCreating');
    configMaps.config = { data: { a: '1' } };
    worker.objectsChanged();
    await until(() => last()?.phase === 'Running');
  });

  it('refreshes volumes serially, so that the last change wins', async () => {
    const shown: (string | undefined)[] = [];
    let atOnce = 0;
    let mostAtOnce = 0;
    let isBroken = false;
    const prepare: WorkerContext['storage']['prepare'] = async (_pod, _fields, objects) => {
      const value = objects.configMap('config')?.data?.a;
      mostAtOnce = Math.max(mostAtOnce, ++atOnce);
      await settle();
      atOnce--;
      if (isBroken) throw new Error('disk is full');
      shown.push(value);
    };
    const storage = Object.assign(createNoStorage(), { prepare });
    const change = (config: ConfigMap | undefined) => {
      configMaps = config ? { config } : {};
      worker.objectsChanged();
    };
    start(testPod({ volumes: [{ name: 'v', configMap: { name: 'config', optional: true } }] }), { storage });
    await until(() => atOnce === 1);
    // Changes the ConfigMap while the volumes are first being prepared.
    change({ data: { a: '1' } });
    await until(() => shown.at(-1) === '1');
    for (const a of ['2', '3', '4']) change({ data: { a } });
    await until(() => shown.at(-1) === '4');
    change(undefined);
    await until(() => shown.at(-1) === undefined);
    isBroken = true;
    change({ data: { a: '5' } });
    await until(() => atOnce === 1);
    await until(() => atOnce === 0);
    isBroken = false;
    await settle();
    clock.advance(10_000);
    await until(() => shown.at(-1) === '5');
    expect(mostAtOnce).toBe(1);
  });

  it('waits for a ConfigMap of its environment with CreateContainerConfigError', async () => {
    const env = [{ name: 'A', valueFrom: { configMapKeyRef: { name: 'config', key: 'a' } } }];
    start(testPod({ containers: [testContainer('app', { env })] }));
    await until(() => waiting() === 'CreateContainerConfigError');
    expect(last()?.containerStatuses?.[0]?.state?.waiting?.message).toBe('configmap "config" not found');
    configMaps.config = { data: { a: '1' } };
    worker.objectsChanged();
    await until(() => last()?.phase === 'Running');
    expect([...runtime.specs.values()][0]?.env).toEqual([{ name: 'A', value: '1' }]);
  });

  it('stops a running pod that another writer has marked as Failed', async () => {
    const pod = testPod();
    start(pod);
    await until(() => last()?.phase === 'Running');
    worker.update({ ...pod, status: { ...last(), phase: 'Failed' } });
    await until(() => last()?.containerStatuses?.[0]?.state?.terminated !== undefined);
    expect(last()?.phase).toBe('Failed');
  });

  it('keeps the pod Ready while a container is replaced with an image that is already on the node', async () => {
    const pod = testPod();
    start(pod);
    await until(() => last()?.phase === 'Running');
    const before = statuses.length;
    runtime.images.add('app:2');
    worker.update({ ...pod, spec: { ...pod.spec, containers: [testContainer('app', { image: 'app:2' })] } });
    await until(() => last()?.containerStatuses?.[0]?.restartCount === 1);
    const ready = statuses.slice(before).map((s) => s.conditions?.find(({ type }) => type === 'Ready')?.status);
    expect(new Set(ready)).toEqual(new Set(['True']));
    expect(last()?.containerStatuses?.[0]).toMatchObject({
      image: 'app:2',
      lastState: { terminated: { exitCode: 0 } },
    });
  });

  it('reports the pod as not Ready when the new image of a replaced container cannot be pulled', async () => {
    const pod = testPod();
    start(pod);
    await until(() => last()?.phase === 'Running');
    runtime.broken.set('pull', new Error('no such host'));
    worker.update({ ...pod, spec: { ...pod.spec, containers: [testContainer('app', { image: 'app:2' })] } });
    await until(() => waiting() === 'ErrImagePull');
    expect(last()?.conditions?.find(({ type }) => type === 'Ready')?.status).toBe('False');
  });

  it('retries a failed sandbox creation', async () => {
    runtime.broken.set('run-sandbox', new Error('no network'));
    start(testPod());
    await until(() => events.includes('FailedCreatePodSandBox'));
    runtime.broken.clear();
    clock.advance(1_000);
    await until(() => last()?.phase === 'Running');
  });

  it('continues after a runtime outage', async () => {
    start(testPod());
    await until(() => last()?.phase === 'Running');
    runtime.broken.set('list', new Error('connection refused'));
    worker.wake();
    await settle();
    runtime.broken.clear();
    clock.advance(60_000);
    runtime.exit('app', 0);
    await until(() => runtime.calls.includes('start app 1'));
  });

  it('a graceful deletion reports the terminated status and cleans up before the pod is reported gone', async () => {
    const pod = testPod();
    start(pod);
    await until(() => last()?.phase === 'Running');
    runtime.stubborn.add('app');
    const deletion = { deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds: 30 };
    worker.update({ ...pod, metadata: { ...pod.metadata, ...deletion } });
    await until(() => runtime.calls.includes('stop app 30000'));
    await settle();
    expect(gone).toEqual([]);
    runtime.kill('app');
    await until(() => gone.length > 0);
    expect(last()?.containerStatuses?.[0]?.state?.terminated?.exitCode).toBe(137);
    expect(runtime.calls.slice(-3)).toEqual(['stop-sandbox', 'remove app 0', 'remove-sandbox']);
    worker.remove();
    await worker.done;
    expect(gone).toEqual(['web']);
  });

  it('stops the container sooner when the grace period is shortened', async () => {
    const pod = testPod();
    start(pod);
    await until(() => last()?.phase === 'Running');
    runtime.stubborn.add('app');
    const deleted = (deletionGracePeriodSeconds: number) => ({
      ...pod,
      metadata: { ...pod.metadata, deletionTimestamp: '2026-01-01T00:00:00Z', deletionGracePeriodSeconds },
    });
    worker.update(deleted(30));
    await until(() => runtime.calls.includes('stop app 30000'));
    worker.update(deleted(0));
    await until(() => gone.length > 0);
    expect(runtime.calls).toContain('stop app 0');
  });

  it('runs the preStop hook before it stops the container', async () => {
    const lifecycle = { preStop: { exec: { command: ['drain'] } } };
    start(testPod({ containers: [testContainer('app', { lifecycle })] }));
    await until(() => last()?.phase === 'Running');
    worker.remove();
    await worker.done;
    const order = runtime.calls.filter((call) => call.startsWith('exec') || call.startsWith('stop app'));
    expect(order).toEqual(['exec drain', 'stop app 30000']);
  });

  it('restarts a container whose postStart hook fails', async () => {
    runtime.execExitCode = 1;
    const lifecycle = { postStart: { exec: { command: ['warm-up'] } } };
    start(testPod({ containers: [testContainer('app', { lifecycle })] }));
    await until(() => runtime.calls.includes('start app 1'));
    expect(events).toContain('FailedPostStartHook');
  });

  it('records a FailedSync event for a step that keeps failing, but not for its first failure', async () => {
    start(testPod({ restartPolicy: 'Never' }));
    await until(() => last()?.phase === 'Running');
    let failures = 0;
    runtime.stopSandbox = () => Promise.reject(new Error(`failure ${++failures}`));
    runtime.exit('app', 0);
    await until(() => failures === 1);
    await settle();
    expect(events).not.toContain('FailedSync');
    await until(() => {
      clock.advance(1_000);
      return failures > 3;
    });
    expect(events).toContain('FailedSync');
  });

  it('fails a pod that exceeds its deadline', async () => {
    start(testPod({ activeDeadlineSeconds: 60 }));
    await until(() => last()?.phase === 'Running');
    await settle();
    clock.advance(61_000);
    await until(() => last()?.phase === 'Failed');
    expect(last()?.reason).toBe('DeadlineExceeded');
    await until(() => runtime.calls.includes('stop-sandbox'));
  });

  it('does not restart a finished pod, even after an agent restart', async () => {
    const pod = testPod({ restartPolicy: 'Never' });
    const first = start(pod);
    await until(() => last()?.phase === 'Running');
    runtime.exit('app', 0);
    await until(() => runtime.calls.includes('stop-sandbox'));
    first.abandon();
    await first.done;
    runtime.containers.clear();
    runtime.sandboxes.clear();
    const before = runtime.calls.length;
    start({ ...pod, status: last() });
    await settle();
    expect(runtime.calls.slice(before)).toEqual([]);
    expect(last()).toMatchObject({
      phase: 'Succeeded',
      containerStatuses: [{ state: { terminated: { exitCode: 0 } } }],
    });
  });
});

describe('RestartAllContainers', () => {
  const rule = (operator: string, code: number) => ({
    restartPolicyRules: [{ action: 'RestartAllContainers', exitCodes: { operator, values: [code] } }],
  });
  const pod = testPod({
    restartPolicy: 'Never',
    initContainers: [testContainer('init'), testContainer('sidecar', { restartPolicy: 'Always', ...rule('NotIn', 1) })],
    containers: [testContainer('app', { restartPolicy: 'Never', ...rule('In', 42) }), testContainer('other')],
  });
  const starts = () => runtime.calls.filter((call) => call.startsWith('start')).map((call) => call.slice(6));
  const restarting = () => last()?.conditions?.find(({ type }) => type === 'AllContainersRestarting')?.status;

  async function finishRound(attempt: number): Promise<void> {
    await until(() => starts().includes(`init ${attempt}`));
    runtime.exit('init', 0);
    await until(() => starts().includes(`other ${attempt}`));
    await settle();
  }

  it('runs the pod again from its first init container, also across a restart of the agent', async () => {
    start(pod);
    await finishRound(0);
    runtime.exit('other', 0);
    runtime.exit('app', 42);
    await until(() => starts().includes('init 1'));
    await settle();
    expect(runtime.calls).toContain('stop sidecar 0');
    expect(last()?.containerStatuses?.map(({ state }) => state?.waiting?.reason)).toEqual([
      'RestartingAllContainers',
      'RestartingAllContainers',
    ]);
    worker.abandon();
    start({ ...pod, status: last()! });
    await finishRound(1);
    expect(starts().slice(4)).toEqual(['init 1', 'sidecar 1', 'app 1', 'other 1']);
    expect(runtime.sandboxes.size).toBe(1);
    expect(last()?.containerStatuses?.[0]?.lastState?.terminated?.exitCode).toBe(42);
    expect(new Set(statuses.map(({ phase }) => phase))).toEqual(new Set(['Pending', 'Running']));
  });

  it('backs off before it restarts all containers a second time', async () => {
    start(pod);
    for (const attempt of [0, 1]) {
      await finishRound(attempt);
      runtime.exit('app', 42);
    }
    await until(() => waiting() === 'CrashLoopBackOff');
    await settle();
    expect([starts().length, restarting()]).toEqual([8, 'True']);
    clock.advance(10_000);
    await finishRound(2);
    expect(restarting()).toBe('False');
  });

  it('ignores the exit of a sidecar that is stopped because the pod is complete', async () => {
    start(pod);
    await finishRound(0);
    runtime.exit('other', 0);
    runtime.exit('app', 0);
    await until(() => runtime.calls.includes('stop-sandbox'));
    expect([starts().length, last()?.phase]).toEqual([4, 'Succeeded']);
  });
});

describe('a resize of pod-level resources', () => {
  const sized = (memory: string, cpu = '1', more: object = {}) =>
    testPod({
      overhead: { memory: '1Mi' },
      resources: { requests: { cpu, memory: '10Mi' }, limits: { memory } },
      containers: [testContainer('app', more), testContainer('other', { resources: { limits: { memory: '5Mi' } } })],
    });
  const changes = () => runtime.calls.slice(5);

  it("updates a container that inherits the limit, and the pod's status", async () => {
    start(sized('20Mi'));
    await until(() => last()?.phase === 'Running');
    worker.update(sized('30Mi', '2'));
    await until(() => last()?.resources?.limits?.memory === '31Mi');
    expect(changes()).toEqual([`update-resources app 2 ${30 * 2 ** 20}`]);
    expect(last()?.allocatedResources).toEqual({ cpu: '2', memory: '11Mi' });
    expect(last()?.containerStatuses?.[0]?.resources).toEqual({});
  });

  it('restarts a container whose resize policy requires it', async () => {
    const policy = { resizePolicy: [{ resourceName: 'memory', restartPolicy: 'RestartContainer' }] };
    start(sized('20Mi', '1', policy));
    await until(() => last()?.phase === 'Running');
    worker.update(sized('30Mi', '1', policy));
    await until(() => last()?.resources?.limits?.memory === '31Mi');
    expect(changes()).toEqual(['stop app 30000', 'create app 1', 'start app 1']);
  });

  it('does not run a finished container again', async () => {
    const once = (memory: string) => testPod({ ...sized(memory).spec, restartPolicy: 'OnFailure' });
    start(once('20Mi'));
    await until(() => last()?.phase === 'Running');
    runtime.exit('app', 0);
    worker.update(once('30Mi'));
    await until(() => last()?.resources?.limits?.memory === '31Mi');
    await settle();
    expect(changes()).toEqual([]);
  });

  it("stays deferred across an agent restart, and is not triggered by an older agent's status", async () => {
    start(sized('20Mi'));
    await until(() => last()?.phase === 'Running');
    const { resources: _, allocatedResources: __, ...ofOlderAgent } = last()!;
    worker.abandon();
    start({ ...sized('20Mi'), status: ofOlderAgent });
    await settle();
    worker.abandon();
    start(
      { ...sized('30Mi', '2'), status: last()! },
      { judgeResize: () => ({ verdict: 'Deferred', message: 'full' }) },
    );
    await until(() => events.includes('ResizeDeferred'));
    await settle();
    expect([changes(), events.includes('ResizeStarted')]).toEqual([[], false]);
    expect(last()?.resources).toEqual({ requests: { cpu: '1', memory: '11Mi' }, limits: { memory: '21Mi' } });
  });
});

it("caps the back-off at the node's setting", async () => {
  const cgroups = { isV2: false, hasSwap: false, hasHugetlb: false };
  const policy = { cgroups, memoryBytes: 1, swapBytes: 0, hugePages: [], maxContainerRestartSeconds: 2 };
  start(testPod(), { node: { ...context().node, policy } });
  for (const attempt of [0, 1]) {
    await until(() => runtime.calls.includes(`start app ${attempt}`));
    await settle();
    runtime.exit('app', 1);
  }
  await until(() => waiting() === 'CrashLoopBackOff');
  expect(last()?.containerStatuses?.[0]?.state?.waiting?.message).toContain('back-off 2s');
  await settle();
  clock.advance(2_000);
  await until(() => runtime.calls.includes('start app 2'));
});

it('gives a hostNetwork pod both addresses of a dual-stack node', async () => {
  const env = [{ name: 'HOST', valueFrom: { fieldRef: { fieldPath: 'status.hostIPs' } } }];
  const pod = testPod({ hostNetwork: true, containers: [testContainer('app', { env })] });
  start(pod, { node: { ...context().node, moreHostIps: ['2001:db8::1'] } });
  await until(() => last()?.phase === 'Running');
  const both = [{ ip: '192.0.2.1' }, { ip: '2001:db8::1' }];
  expect([last()?.hostIPs, last()?.podIPs]).toEqual([both, both]);
  expect([...runtime.specs.values()][0]?.env).toEqual([{ name: 'HOST', value: '192.0.2.1,2001:db8::1' }]);
});

it('keeps a pod running and initialized while its sidecar is down', async () => {
  start(testPod({ initContainers: [testContainer('sidecar', { restartPolicy: 'Always' })] }));
  await until(() => last()?.phase === 'Running');
  await settle();
  statuses = [];
  runtime.exit('sidecar', 1);
  await until(() => runtime.calls.includes('start sidecar 1'));
  const initialized = ({ conditions }: PodStatus) => conditions?.find(({ type }) => type === 'Initialized')?.status;
  expect(new Set(statuses.map((status) => `${status.phase} ${initialized(status)}`))).toEqual(
    new Set(['Running True']),
  );
});
