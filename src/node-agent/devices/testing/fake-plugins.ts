/** A fake device plugin and a fake DRA driver on real sockets, for tests. */
import { rmSync } from 'node:fs';
import { join } from 'node:path';
import * as grpc from '@grpc/grpc-js';
import { DevicePlugin, Registration } from '../../../gen/kubernetes/deviceplugin/v1beta1/api_pb.ts';
import { DRAPlugin } from '../../../gen/kubernetes/dra/v1/api_pb.ts';
import { DRAPlugin as DRAPluginV1beta1 } from '../../../gen/kubernetes/dra/v1beta1/api_pb.ts';
import { DRAResourceHealth } from '../../../gen/kubernetes/drahealth/v1/api_pb.ts';
import { Registration as WatcherRegistration } from '../../../gen/kubernetes/pluginregistration/v1/api_pb.ts';
import { addService, GrpcClient } from '../../../lib/grpc/service.ts';
import type { KubeletFolder } from '../../volumes/kubelet-folder.ts';

class FakeServer {
  readonly calls: string[] = [];
  /** The error in the agent's last registration status: empty on success, and undefined until a status arrives. */
  registrationError: string | undefined;
  protected readonly server = new grpc.Server();
  #path = '';

  protected async listen(
    path: string,
    info?: { type: string; name: string; supportedVersions: string[] },
  ): Promise<void> {
    this.#path = path;
    if (info) {
      addService(this.server, WatcherRegistration, {
        getInfo: (_, done) => done(null, info),
        notifyRegistrationStatus: ({ request }, done) => {
          this.registrationError = request.error;
          done(null, {});
        },
      });
    }
    await new Promise((resolve, reject) => {
      const credentials = grpc.ServerCredentials.createInsecure();
      this.server.bindAsync(`unix:${path}`, credentials, (error) => (error ? reject(error) : resolve(undefined)));
    });
  }

  stop(): void {
    this.server.forceShutdown();
    rmSync(this.#path, { force: true });
  }
}

export class FakeDevicePlugin extends FakeServer {
  /** Health by ID. */
  #devices: Record<string, string>;
  #send: (() => void) | undefined;

  constructor(devices: Record<string, string>, options: { preStartRequired?: boolean; prefersLast?: boolean } = {}) {
    super();
    this.#devices = devices;
    const { preStartRequired = false, prefersLast = false } = options;
    addService(this.server, DevicePlugin, {
      getDevicePluginOptions: (_, done) =>
        done(null, { preStartRequired, getPreferredAllocationAvailable: prefersLast }),
      listAndWatch: (stream) => {
        const topology = { nodes: [{ ID: 1n }] };
        this.#send = () =>
          stream.write({ devices: Object.entries(this.#devices).map(([ID, health]) => ({ ID, health, topology })) });
        this.#send();
      },
      getPreferredAllocation: ({ request }, done) => {
        const { availableDeviceIDs, allocationSize } = request.containerRequests[0]!;
        done(null, { containerResponses: [{ deviceIDs: availableDeviceIDs.slice(-allocationSize) }] });
      },
      allocate: ({ request }, done) => {
        const ids = request.containerRequests[0]!.devicesIds;
        this.calls.push(`allocate ${ids}`);
        const response = {
          envs: { IDS: ids.join() },
          mounts: [{ containerPath: '/lib/gpu', hostPath: '/var/lib/kubelet/gpu', readOnly: true }],
          devices: ids.map((id) => ({ containerPath: `/dev/${id}`, hostPath: `/dev/${id}`, permissions: 'rw' })),
          annotations: { 'example.com/ids': ids.join() },
        };
        done(null, { containerResponses: [response] });
      },
      preStartContainer: ({ request }, done) => {
        this.calls.push(`pre-start ${request.devicesIds}`);
        done(null, {});
      },
    });
  }

  list(devices: Record<string, string>): void {
    this.#devices = devices;
    this.#send?.();
  }

  /** Registers through kubelet.sock. */
  async register(folder: KubeletFolder, resourceName: string, version = 'v1beta1'): Promise<void> {
    const endpoint = `plugin-${FakeDevicePlugin.#count++}.sock`;
    await this.listen(join(folder.devicePlugins, endpoint));
    const socket = join(folder.devicePlugins, 'kubelet.sock');
    const client = new GrpcClient(Registration, `unix:${socket}`, grpc.credentials.createInsecure());
    await client.unary(Registration.method.register, { version, endpoint, resourceName }).finally(() => client.close());
  }

  static #count = 0;

  /** Registers through the plugin watcher. */
  appear(folder: KubeletFolder, name: string): Promise<void> {
    const info = { type: 'DevicePlugin', name, supportedVersions: ['v1beta1'] };
    return this.listen(join(folder.registrations, 'plugin.sock'), info);
  }
}

export const fakeDriverName = 'gpu.example.com';

/** Prepares one device for each of the requests `big` (through a subrequest) and `small`. */
export class FakeDraDriver extends FakeServer {
  /** The error that the driver returns for every claim; empty means success. */
  error = '';
  /** Sends a health report. Undefined until the agent watches the health of devices. */
  report: ((device: string, health: 0 | 1 | 2, message: string) => void) | undefined;
  readonly #version: string;

  constructor(version = 'v1') {
    super();
    this.#version = version;
    const answer = <R>(what: string, claims: readonly { name: string; uid: string }[], result: (name: string) => R) => {
      this.calls.push(`${what} ${claims.map(({ name }) => name)}`);
      return {
        claims: Object.fromEntries(claims.map(({ name, uid }) => [uid, { ...result(name), error: this.error }])),
      };
    };
    const devicesOf = (claim: string) => ({
      devices: ['big/first', 'small'].map((request) => {
        const deviceName = request.split('/')[0]!;
        return {
          requestNames: [request],
          poolName: 'pool',
          deviceName,
          cdiDeviceIds: [`a.com/gpu=${claim}-${deviceName}`],
        };
      }),
    });
    addService(this.server, version === 'v1' ? DRAPlugin : (DRAPluginV1beta1 as unknown as typeof DRAPlugin), {
      nodePrepareResources: ({ request }, done) => done(null, answer('prepare', request.claims, devicesOf)),
      nodeUnprepareResources: ({ request }, done) =>
        done(
          null,
          answer('unprepare', request.claims, () => ({})),
        ),
    });
    addService(this.server, DRAResourceHealth, {
      nodeWatchResources: (stream) => {
        this.report = (deviceName, health, message) =>
          stream.write({ devices: [{ device: { poolName: 'pool', deviceName }, health, message }] });
      },
    });
  }

  appear(folder: KubeletFolder, socket = 'driver.sock'): Promise<void> {
    const supportedVersions = [`${this.#version}.DRAPlugin`, 'v1.DRAResourceHealth'];
    return this.listen(join(folder.registrations, socket), {
      type: 'DRAPlugin',
      name: fakeDriverName,
      supportedVersions,
    });
  }
}
