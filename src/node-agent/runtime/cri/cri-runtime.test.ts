/** Tests the calls to containerd and their deadlines, against a fake server on a socket. */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { Events } from '../../../gen/containerd/services/events/v1/events_pb.ts';
import { ImageService, RuntimeService } from '../../../gen/runtime/v1/api_pb.ts';
import { methodDefinition } from '../../../lib/grpc/service.ts';
import { silentLogger } from '../../../lib/logger.ts';
import type { Runtime, RuntimeEvent } from '../runtime.ts';
import { createCriRuntime } from './cri-runtime.ts';

let folder: string;
let server: grpc.Server;
let runtime: Runtime;
let stop: AbortController;
/** The deadline of each call, in minutes. */
let minutes: Record<string, number>;

beforeEach(async () => {
  folder = mkdtempSync(join(tmpdir(), 'cri-test-'));
  minutes = {};
  stop = new AbortController();
  server = new grpc.Server();
  const answer =
    (name: string, message: object): grpc.handleUnaryCall<object, object> =>
    (call, callback) => {
      minutes[name] = (Number(call.getDeadline()) - Date.now()) / 60_000;
      callback(null, message);
    };
  server.addService(
    {
      pullImage: methodDefinition(ImageService.method.pullImage),
      removeImage: methodDefinition(ImageService.method.removeImage),
      podSandboxStatus: methodDefinition(RuntimeService.method.podSandboxStatus),
      subscribe: methodDefinition(Events.method.subscribe),
    },
    {
      pullImage: answer('pull', {}),
      removeImage: answer('remove', {}),
      podSandboxStatus: answer('status', {
        status: { network: { ip: 'fd00::7', additionalIps: [{ ip: '10.0.0.7' }] } },
      }),
      // Like containerd, sends no headers before the first event.
      subscribe: () => undefined,
    },
  );
  const socket = join(folder, 'cri.sock');
  await new Promise<void>((resolve, reject) => {
    server.bindAsync(`unix://${socket}`, grpc.ServerCredentials.createInsecure(), (error) =>
      error ? reject(error) : resolve(),
    );
  });
  runtime = createCriRuntime(socket, silentLogger);
});

afterEach(() => {
  stop.abort();
  runtime.close();
  server.forceShutdown();
  rmSync(folder, { recursive: true });
});

it('gives an image pull a deadline of over 12 hours, and an image removal over 90 seconds', async () => {
  await runtime.pullImage('registry.example/model:1', undefined, stop.signal);
  await runtime.removeImage('registry.example/model:1');
  expect(minutes.pull).toBeGreaterThan(12 * 60);
  expect(minutes.remove).toBeGreaterThan(1.5);
});

it("returns a sandbox's IP addresses in the order that the runtime reports them", async () => {
  expect(await runtime.sandboxIps('s')).toEqual(['fd00::7', '10.0.0.7']);
});

it('reports a resync after subscribing, without waiting for the first event', async () => {
  const events: RuntimeEvent[] = [];
  runtime.watch((event) => events.push(event), stop.signal);
  await expect.poll(() => events).toEqual([{ id: '', kind: 'resync' }]);
});
