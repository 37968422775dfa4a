/**
 * A CSI driver for tests. Its volumes are directories that it bind-mounts, so pods' writes are really stored. Drivers
 * with the same root share the volumes, like drivers of one storage system. Calls that change volumes or snapshots are
 * recorded in order of arrival.
 */
import { execFile } from 'node:child_process';
import { appendFileSync, cpSync, existsSync, mkdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { promisify } from 'node:util';
import {
  create,
  type DescMethodUnary,
  type DescService,
  fromBinary,
  type MessageInitShape,
  type MessageShape,
  toBinary,
} from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import {
  Controller,
  ControllerServiceCapability_RPC_Type as ControllerCan,
  Identity,
  Node,
  NodeServiceCapability_RPC_Type as NodeCan,
  NodeGetVolumeStatsResponseSchema,
  PluginCapability_Service_Type as PluginCan,
} from '../../../../gen/csi/v1/csi_pb.ts';
import { NodeGetVolumeStatsConditionSchema } from '../../../../gen/csi/v1/volume_condition_pb.ts';
import { Registration } from '../../../../gen/kubernetes/pluginregistration/v1/api_pb.ts';
import { addService, type ServiceHandlers } from '../../../../lib/grpc/service.ts';

const run = promisify(execFile);

export interface FakeDriverOptions {
  readonly name: string;
  readonly nodeId: string;
  /** The directory for the volumes and the call log. */
  readonly root: string;
  readonly controllerCan?: readonly ControllerCan[];
  readonly nodeCan?: readonly NodeCan[];
  readonly segments?: Readonly<Record<string, string>>;
  readonly maxVolumes?: number;
  /** Called when a call that changes a volume or snapshot arrives, before it is handled. */
  readonly onCall?: (call: { readonly method: string; readonly volume: string }) => void;
}

interface Call {
  readonly method: string;
  readonly node: string;
  readonly volume: string;
  readonly request: Readonly<Record<string, unknown>>;
}

/** Handlers for the calls that the driver implements. */
type Answers<S extends DescService> = {
  [K in keyof S['method']]?: S['method'][K] extends DescMethodUnary<infer I, infer O>
    ? (request: MessageShape<I>) => MessageInitShape<O> | Promise<MessageInitShape<O>>
    : never;
};
type Answer = (request: object) => object | Promise<object>;

export class FakeDriver {
  readonly #options: FakeDriverOptions;
  readonly #server = new grpc.Server();
  /** By method: the error to return, or `hangs` for no response. */
  readonly failures = new Map<string, { readonly code: grpc.status; readonly details: string } | 'hangs'>();
  /** The stats reported for every volume. */
  usage: MessageInitShape<typeof NodeGetVolumeStatsResponseSchema> = {};
  /** The problem reported for every volume, as a volume condition of earlier CSI versions. */
  problem: string | undefined;
  /** Overrides the `maxVolumes` option while the driver runs. */
  maxVolumes: number | undefined;
  /** The registration status that the agent reported. */
  registered: boolean | undefined;

  constructor(options: FakeDriverOptions) {
    this.#options = options;
  }

  /** Serves all services on the socket `NAME-reg.sock` in the registration directory. */
  async start(registrations: string): Promise<void> {
    const { name, nodeId, root, segments, maxVolumes = 0 } = this.#options;
    const { nodeCan = [NodeCan.STAGE_UNSTAGE_VOLUME], controllerCan = [ControllerCan.CREATE_DELETE_VOLUME] } =
      this.#options;
    mkdirSync(join(root, 'volumes'), { recursive: true });
    const can = <T>(types: readonly T[]) => types.map((type) => ({ type: { case: 'rpc' as const, value: { type } } }));
    const plugin = [PluginCan.CONTROLLER_SERVICE, ...(segments ? [PluginCan.VOLUME_ACCESSIBILITY_CONSTRAINTS] : [])];
    this.#serve(Registration, {
      getInfo: () => ({ type: 'CSIPlugin', name, supportedVersions: ['1.0.0'] }),
      notifyRegistrationStatus: ({ pluginRegistered }) => {
        this.registered = pluginRegistered;
        return {};
      },
    });
    this.#serve(Identity, {
      getPluginInfo: () => ({ name, vendorVersion: 'test' }),
      getPluginCapabilities: () => ({
        capabilities: plugin.map((type) => ({ type: { case: 'service' as const, value: { type } } })),
      }),
      probe: () => ({}),
    });
    this.#serve(Node, {
      nodeGetInfo: () => ({
        nodeId,
        maxVolumesPerNode: BigInt(this.maxVolumes ?? maxVolumes),
        ...(segments && { accessibleTopology: { segments } }),
      }),
      nodeGetCapabilities: () => ({ capabilities: can(nodeCan) }),
      nodeStageVolume: async ({ volumeId, stagingTargetPath }) => {
        await show(this.folderOf(volumeId), stagingTargetPath);
        return {};
      },
      nodeUnstageVolume: async ({ stagingTargetPath }) => {
        await hide(stagingTargetPath);
        return {};
      },
      nodePublishVolume: async ({ volumeId, stagingTargetPath, targetPath, readonly }) => {
        mkdirSync(targetPath, { recursive: true });
        // A volume that was not staged, such as an inline one, is created at publish time if it is missing.
        if (stagingTargetPath === '') mkdirSync(this.folderOf(volumeId), { recursive: true });
        await show(stagingTargetPath || this.folderOf(volumeId), targetPath, readonly);
        return {};
      },
      nodeUnpublishVolume: async ({ volumeId, targetPath }) => {
        await hide(targetPath);
        rmSync(targetPath, { recursive: true, force: true });
        if (volumeId.startsWith('csi-')) rmSync(this.folderOf(volumeId), { recursive: true, force: true });
        return {};
      },
      nodeExpandVolume: () => ({}),
      nodeGetVolumeStats: () => {
        const volumeCondition = { abnormal: this.problem !== undefined, message: this.problem ?? '' };
        const condition = create(NodeGetVolumeStatsConditionSchema, { volumeCondition });
        const parts = [
          toBinary(NodeGetVolumeStatsResponseSchema, create(NodeGetVolumeStatsResponseSchema, this.usage)),
          toBinary(NodeGetVolumeStatsConditionSchema, condition),
        ];
        return fromBinary(NodeGetVolumeStatsResponseSchema, Buffer.concat(parts));
      },
    });
    this.#serve(Controller, {
      controllerGetCapabilities: () => ({ capabilities: can(controllerCan) }),
      createVolume: ({ name: volume, capacityRange, accessibilityRequirements, volumeContentSource }) => {
        mkdirSync(this.folderOf(volume), { recursive: true });
        const { type } = volumeContentSource ?? {};
        if (type?.case === 'snapshot')
          cpSync(this.#snapshotOf(type.value.snapshotId), this.folderOf(volume), { recursive: true });
        const { requiredBytes: capacityBytes = 0n } = capacityRange ?? {};
        writeFileSync(`${this.folderOf(volume)}.size`, String(capacityBytes));
        const { preferred = [] } = accessibilityRequirements ?? {};
        return {
          volume: {
            volumeId: volume,
            capacityBytes,
            volumeContext: { made: 'yes' },
            accessibleTopology: preferred,
            contentSource: volumeContentSource,
          },
        };
      },
      deleteVolume: ({ volumeId }) => {
        for (const path of [this.folderOf(volumeId), `${this.folderOf(volumeId)}.size`])
          rmSync(path, { recursive: true, force: true });
        return {};
      },
      createSnapshot: ({ name: snapshotId, sourceVolumeId }) => {
        cpSync(this.folderOf(sourceVolumeId), this.#snapshotOf(snapshotId), { recursive: true });
        return { snapshot: { snapshotId, sourceVolumeId, sizeBytes: 1n << 30n, readyToUse: true } };
      },
      deleteSnapshot: ({ snapshotId }) => {
        rmSync(this.#snapshotOf(snapshotId), { recursive: true, force: true });
        return {};
      },
      controllerPublishVolume: ({ volumeId, nodeId: to }) => ({
        publishContext: { attachment: `${volumeId} to ${to}` },
      }),
      controllerUnpublishVolume: () => ({}),
      controllerExpandVolume: ({ volumeId, capacityRange }) => {
        writeFileSync(`${this.folderOf(volumeId)}.size`, String(capacityRange?.requiredBytes));
        return {
          capacityBytes: capacityRange?.requiredBytes ?? 0n,
          nodeExpansionRequired: nodeCan.includes(NodeCan.EXPAND_VOLUME),
        };
      },
    });
    await new Promise<void>((resolve, reject) => {
      const credentials = grpc.ServerCredentials.createInsecure();
      const address = `unix:${join(registrations, `${name}-reg.sock`)}`;
      this.#server.bindAsync(address, credentials, (error) => (error ? reject(error) : resolve()));
    });
  }

  /** Stops like a killed driver, which leaves its socket behind. */
  stop(): void {
    this.#server.forceShutdown();
  }

  folderOf(volume: string): string {
    return join(this.#options.root, 'volumes', volume);
  }

  #snapshotOf(snapshot: string): string {
    return join(this.#options.root, 'snapshots', snapshot);
  }

  /** The recorded calls of all drivers with this root. */
  get calls(): Call[] {
    return readCalls(this.#options.root);
  }

  #serve<S extends DescService>(service: S, known: Answers<S>): void {
    const answers = known as Readonly<Record<string, Answer>>;
    const handlers = service.methods.map(({ localName }) => {
      const handle = (call: { request: object }, callback: (error: unknown, answer?: object) => void) => {
        const failure = this.failures.get(localName);
        this.#note(localName, call.request);
        if (failure === 'hangs') return;
        const answer = answers[localName];
        if (failure || !answer) callback(failure ?? { code: grpc.status.UNIMPLEMENTED, details: localName });
        else
          Promise.resolve(call.request)
            .then(answer)
            .then(
              (value) => callback(null, value),
              (error: Error) => callback({ code: grpc.status.INTERNAL, details: error.message }),
            );
      };
      return [localName, handle];
    });
    addService(this.#server, service, Object.fromEntries(handlers) as ServiceHandlers<S>);
  }

  /** Records a call, unless it is read-only or part of the registration. */
  #note(method: string, request: object): void {
    if (/^(get|probe|notify|nodeGet|controllerGet)/.test(method)) return;
    const { $typeName: _, ...rest } = request as Record<string, unknown>;
    const volume = String(rest.volumeId ?? rest.name);
    const call = { method, node: this.#options.nodeId, volume, request: rest };
    this.#options.onCall?.({ method, volume });
    const text = JSON.stringify(call, (_key, value) => (typeof value === 'bigint' ? Number(value) : value));
    appendFileSync(join(this.#options.root, 'calls'), `${text}\n`);
  }
}

/** Returns the recorded calls of all drivers with this root. */
export function readCalls(root: string): Call[] {
  const file = join(root, 'calls');
  if (!existsSync(file)) return [];
  return readFileSync(file, 'utf8')
    .split('\n')
    .filter(Boolean)
    .map((line) => JSON.parse(line));
}

async function isMounted(path: string): Promise<boolean> {
  return readFileSync('/proc/self/mountinfo', 'utf8').includes(` ${path} `);
}

async function show(source: string, target: string, readOnly = false): Promise<void> {
  if (await isMounted(target)) return;
  if (!existsSync(dirname(target))) throw new Error(`${dirname(target)} is missing`);
  await run('mount', ['--bind', source, target]);
  if (readOnly) await run('mount', ['-o', 'remount,bind,ro', target]);
}

async function hide(target: string): Promise<void> {
  if (await isMounted(target)) await run('umount', [target]);
}
