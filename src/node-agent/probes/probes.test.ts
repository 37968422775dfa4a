import { createServer, type Server } from 'node:http';
import * as grpc from '@grpc/grpc-js';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import type { Container } from '../../api/generated/types/core-v1.ts';
import { Health, HealthCheckResponse_ServingStatus } from '../../gen/grpc/health/v1/health_pb.ts';
import { ManualClock } from '../../lib/clock.ts';
import { addService } from '../../lib/grpc/service.ts';
import { freePort } from '../../lib/testing/free-port.ts';
import { ownHost } from '../../lib/testing/own-host.ts';
import { RuntimeError } from '../runtime/runtime.ts';
import { FakeRuntime } from '../testing/fake-runtime.ts';
import { testContainer } from '../testing/pods.ts';
import { runHandler } from './handlers.ts';
import { ProbeManager } from './probe-manager.ts';

describe('runHandler', () => {
  let server: Server;
  let port: number;
  beforeEach(async () => {
    server = createServer((request, response) => {
      const location = request.url === '/loop' ? '/loop' : /^\/go\?to=(.*)/.exec(request.url!)?.[1];
      if (location) response.writeHead(302, { location });
      else response.statusCode = request.url === '/ok' && request.headers['x-test'] === 'yes' ? 204 : 500;
      response.end();
    });
    port = await freePort();
    await new Promise<void>((resolve) => server.listen(port, ownHost, resolve));
  });
  afterEach(() => {
    server.close();
  });

  const run = (handler: Parameters<typeof runHandler>[0], runtime = new FakeRuntime(() => 0), podIp = ownHost) => {
    const container = testContainer('app', { ports: [{ name: 'http', containerPort: port }] });
    return runHandler(handler, { runtime, containerId: 'c', container, podIp }, 1_000);
  };

  it('sends an HTTP request to a named port, with headers', async () => {
    const httpHeaders = [{ name: 'X-Test', value: 'yes' }];
    expect(await run({ httpGet: { port: 'http', path: '/ok', httpHeaders } })).toMatchObject({ ok: true });
    expect(await run({ httpGet: { port, path: '/ok' } })).toEqual({
      ok: false,
      message: 'HTTP probe failed with statuscode: 500',
    });
  });

  it('follows redirects on the same host only', async () => {
    const get = (path: string) => run({ httpGet: { port, path, httpHeaders: [{ name: 'X-Test', value: 'yes' }] } });
    expect(await get('/go?to=/ok')).toMatchObject({ ok: true, message: expect.stringContaining('204') });
    expect(await get('/go?to=/broken')).toEqual({ ok: false, message: 'HTTP probe failed with statuscode: 500' });
    expect(await get(`/go?to=http://${ownHost}:${port}/broken`)).toMatchObject({ ok: false });
    expect(await get(`/go?to=http://other.invalid:${port}/broken`)).toMatchObject({ ok: true, isWarning: true });
    expect(await get('/loop')).toEqual({ ok: false, message: expect.stringContaining('stopped after 10 redirects') });
  });

  it('joins repeated headers, and omits a default header that is set to an empty value', async () => {
    const heard = new Promise<object>((resolve) => server.once('request', ({ headers }) => resolve(headers)));
    const httpHeaders = [
      { name: 'X-A', value: '1' },
      { name: 'x-a', value: '2' },
      { name: 'Accept', value: '' },
    ];
    await run({ httpGet: { port, path: '/ok', httpHeaders } });
    expect(await heard).toMatchObject({ 'x-a': '1, 2' });
    expect(await heard).not.toHaveProperty('accept');
  });

  it('a TCP probe succeeds on an open port, and reports ECONNREFUSED on a closed port', async () => {
    expect((await run({ tcpSocket: { port } })).ok).toBe(true);
    await new Promise<void>((resolve) => server.close(() => resolve()));
    expect((await run({ tcpSocket: { port } })).message).toContain('ECONNREFUSED');
  });

  it('succeeds or fails by the exit code of a command', async () => {
    const runtime = new FakeRuntime(() => 0);
    expect((await run({ exec: { command: ['true'] } }, runtime)).ok).toBe(true);
    runtime.execExitCode = 1;
    expect((await run({ exec: { command: ['true'] } }, runtime)).ok).toBe(false);
  });

  it.each(['127.0.0.1', '::1'])('queries a gRPC health service at %s', async (podIp) => {
    const health = new grpc.Server();
    let status: HealthCheckResponse_ServingStatus = HealthCheckResponse_ServingStatus.SERVING;
    addService(health, Health, {
      check: (_call, callback) => callback(null, { status }),
      watch: (call) => call.end(),
      list: (_call, callback) => callback(null, {}),
    });
    const address = podIp === '::1' ? '[::1]:0' : '127.0.0.1:0';
    const healthPort = await new Promise<number>((resolve, reject) =>
      health.bindAsync(address, grpc.ServerCredentials.createInsecure(), (error, bound) =>
        error ? reject(error) : resolve(bound),
      ),
    );
    const ask = () => run({ grpc: { port: healthPort } }, undefined, podIp);
    expect(await ask()).toMatchObject({ ok: true });
    status = HealthCheckResponse_ServingStatus.NOT_SERVING;
    expect((await ask()).message).toContain('NOT_SERVING');
    health.forceShutdown();
    expect((await ask()).ok).toBe(false);
  });

  it('names an unknown port in its message', async () => {
    expect(await run({ tcpSocket: { port: 'nope' } })).toEqual({ ok: false, message: 'container has no port "nope"' });
  });
});

describe('ProbeManager', () => {
  const exec = { exec: { command: ['check'] }, periodSeconds: 1 };
  let clock: ManualClock;
  let runtime: FakeRuntime;
  let changes: string[];
  let failures: string[];
  let probes: ProbeManager;
  beforeEach(() => {
    clock = new ManualClock();
    runtime = new FakeRuntime(() => clock.nowMs());
    changes = [];
    failures = [];
    probes = new ProbeManager({
      runtime,
      clock,
      onChange: (podUid) => changes.push(podUid),
      onFailure: (_target, kind) => failures.push(kind),
    });
  });

  function watch(container: Partial<Container>, before?: { started: boolean; ready: boolean }) {
    const target = {
      podUid: 'u',
      containerId: 'c',
      container: testContainer('app', container),
      startedAtMs: 0,
      podIp: '',
    };
    probes.sync('u', [{ ...target, ...(before && { before }) }]);
  }

  /** Advances the clock, and lets the due probes finish. */
  async function pass(durationMs: number) {
    clock.advance(durationMs);
    await new Promise((resolve) => setImmediate(resolve));
  }

  it('reports a container without probes as started and ready', () => {
    watch({});
    expect(probes.verdict('c')).toEqual({ started: true, ready: true });
  });

  it('reports a container as ready once its readiness probe succeeds, and as unready at the failure threshold', async () => {
    watch({ readinessProbe: { ...exec, failureThreshold: 2 } });
    expect(probes.verdict('c').ready).toBe(false);
    await pass(0);
    expect(probes.verdict('c').ready).toBe(true);
    runtime.execExitCode = 1;
    await pass(1_000);
    expect(probes.verdict('c').ready).toBe(true);
    await pass(1_000);
    expect(probes.verdict('c')).toEqual({ started: true, ready: false });
    expect(changes).toEqual(['u', 'u']);
    expect(failures).toEqual(['readiness', 'readiness']);
  });

  it('keeps the verdict while the runtime is unavailable, but counts timeouts as failures', async () => {
    watch({ livenessProbe: { ...exec, failureThreshold: 2 }, readinessProbe: exec }, { started: true, ready: true });
    runtime.broken.set('exec', new RuntimeError('unavailable', 'down'));
    for (let i = 0; i < 20; i++) await pass(1_000);
    expect(probes.verdict('c')).toEqual({ started: true, ready: true });
    expect(failures).toContain('liveness');
    runtime.broken.set('exec', new RuntimeError('timeout', 'too slow'));
    for (let i = 0; i < 3; i++) await pass(1_000);
    expect(probes.verdict('c').unhealthy).toBeDefined();
  });

  it('marks the container unhealthy when the liveness probe reaches its failure threshold', async () => {
    const livenessProbe = { ...exec, failureThreshold: 2, initialDelaySeconds: 5, terminationGracePeriodSeconds: 7 };
    watch({ livenessProbe });
    runtime.execExitCode = 1;
    await pass(4_000);
    expect(runtime.calls).toEqual([]);
    await pass(1_000);
    await pass(1_000);
    expect(probes.verdict('c').unhealthy).toBe('Container app failed liveness probe, will be restarted');
    expect(probes.verdict('c').graceS).toBe(7);
  });

  it('delays the other probes until the startup probe has succeeded', async () => {
    watch({ startupProbe: exec, readinessProbe: { exec: { command: ['ready'] } } });
    runtime.execExitCode = 1;
    await pass(0);
    expect(runtime.calls).toEqual(['exec check']);
    expect(probes.verdict('c')).toEqual({ started: false, ready: false });
    runtime.execExitCode = 0;
    await pass(1_000);
    await pass(0);
    expect(runtime.calls).toEqual(['exec check', 'exec check', 'exec ready']);
    expect(probes.verdict('c')).toEqual({ started: true, ready: true });
  });

  it('continues from the state reported before an agent restart', async () => {
    watch({ startupProbe: exec, readinessProbe: exec }, { started: true, ready: true });
    expect(probes.verdict('c')).toEqual({ started: true, ready: true });
  });

  it('stops probing containers that no longer run', async () => {
    watch({ readinessProbe: exec });
    probes.sync('u', []);
    await pass(10_000);
    expect(runtime.calls).toEqual([]);
  });
});
