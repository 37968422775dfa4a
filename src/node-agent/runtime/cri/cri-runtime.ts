/**
 * Implements the runtime interface over CRI v1 on containerd's Unix socket. Events and the cleanup of stray tasks and
 * shims use containerd's native API.
 */
import { dirname, join } from 'node:path';
import type { DescMessage, DescMethodUnary, MessageInitShape, MessageShape } from '@bufbuild/protobuf';
import * as grpc from '@grpc/grpc-js';
import {
  type ContainerFilterSchema,
  ImageService,
  type PodSandboxFilterSchema,
  RuntimeService,
} from '../../../gen/runtime/v1/api_pb.ts';
import { systemClock } from '../../../lib/clock.ts';
import { syncFileSystem } from '../../../lib/fs/sync-tree.ts';
import type { GrpcClient } from '../../../lib/grpc/service.ts';
import type { Logger } from '../../../lib/logger.ts';
import { readBoot } from '../../host/boot.ts';
import { PAUSE_IMAGE } from '../../images/build-image.ts';
import { restoreSandboxImage } from '../../images/sandbox-image.ts';
import { chainIds } from '../../images/unpack-image.ts';
import { UnsyncedPulls } from '../../images/unsynced-pulls.ts';
import { UnverifiedLayers } from '../../images/unverified-layers.ts';
import { countRuntimeCall } from '../../stats/agent-metrics.ts';
import { containerdClient, grpcCode } from '../containerd-client.ts';
import {
  type ContainerResources,
  type ContainerSpec,
  type ExecResult,
  type FoundImage,
  type Listing,
  type RegistryAuth,
  type Runtime,
  type RuntimeContainer,
  RuntimeError,
  type RuntimeErrorCode,
  type RuntimeEvent,
  type RuntimeImage,
  type RuntimeStatus,
  runtimeLabels,
  type SandboxSpec,
} from '../runtime.ts';
import { removeEmptyCniResults } from './cni-results.ts';
import { containerConfig, containerState, linuxResources, sandboxConfig, toContainer, toSandbox } from './convert.ts';
import { createImageMounts } from './image-mounts.ts';
import { OrphanShims } from './orphan-shims.ts';
import { endTask, strayTaskOf } from './stray-tasks.ts';
import { watchContainerdEvents } from './watch-events.ts';

const QUERY_TIMEOUT_MS = 10_000;
/** The timeout of most calls that change sandboxes or containers, which may wait for the disk and for CNI. */
const CHANGE_TIMEOUT_MS = 120_000;
/** The runtime itself aborts a pull that makes no progress. A large image on a slow link may take hours. */
const PULL_TIMEOUT_MS = 24 * 60 * 60_000;
/** The runtime responds only after it has freed the disk space. */
const REMOVE_IMAGE_TIMEOUT_MS = 2 * 60_000;
/** How long containerd may take to kill a container after the grace period. */
const KILL_TIMEOUT_MS = 60_000;

export interface ContainerdRuntime extends Runtime {
  /** Mounts an image read-only. @throws Error when the image is missing, may be damaged or cannot be mounted */
  mountImage(image: string, target: string): Promise<void>;
}

/** Without `unsyncedPullsFile`, images that a power cut has damaged are not repaired. */
export function createCriRuntime(socket: string, logger: Logger, unsyncedPullsFile?: string): ContainerdRuntime {
  return new CriRuntime(socket, logger, unsyncedPullsFile);
}

class CriRuntime implements ContainerdRuntime {
  readonly kind = 'containerd';
  readonly #socket: string;
  readonly #logger: Logger;
  readonly #runtime: GrpcClient<typeof RuntimeService>;
  readonly #images: GrpcClient<typeof ImageService>;
  readonly #orphanShims: OrphanShims;
  readonly #pulls: UnsyncedPulls;
  readonly #unverified: UnverifiedLayers;
  #restoringImage: Promise<void> | undefined;

  constructor(socket: string, logger: Logger, unsyncedPullsFile: string | undefined) {
    this.#socket = socket;
    this.#logger = logger;
    this.#runtime = containerdClient(RuntimeService, socket);
    this.#images = containerdClient(ImageService, socket);
    this.#orphanShims = new OrphanShims(socket, logger);
    const unverifiedFile = unsyncedPullsFile && join(dirname(unsyncedPullsFile), 'unverified-layers.json');
    this.#unverified = new UnverifiedLayers(socket, unverifiedFile, logger);
    this.#pulls = new UnsyncedPulls({
      file: unsyncedPullsFile,
      sync: async () => syncFileSystem((await this.imageFileSystem()).path),
      repair: (sinceMs) =>
        this.#unverified.repair(sinceMs).catch((cause) => {
          throw runtimeError('RepairImages', cause);
        }),
      readBoot,
      clock: systemClock,
      logger,
    });
  }

  async version(): Promise<{ name: string; version: string }> {
    const answer = await this.#query('Version', RuntimeService.method.version, {});
    return { name: answer.runtimeName, version: answer.runtimeVersion };
  }

  async status(): Promise<RuntimeStatus> {
    const { status, runtimeHandlers, features } = await this.#query('Status', RuntimeService.method.status, {});
    const condition = (type: string) => status?.conditions.find((candidate) => candidate.type === type);
    const runtime = condition('RuntimeReady');
    const network = condition('NetworkReady');
    const problems = [runtime, network].filter((c) => c && !c.status).map((c) => `${c?.reason}: ${c?.message}`);
    return {
      ready: runtime?.status === true,
      networkReady: network?.status === true,
      message: problems.join('; '),
      handlers: runtimeHandlers.map(({ name, features: has }) => ({
        name,
        recursiveReadOnlyMounts: has?.recursiveReadOnlyMounts === true,
        userNamespaces: has?.userNamespaces === true,
      })),
      ...(features && { supplementalGroupsPolicy: features.supplementalGroupsPolicy }),
    };
  }

  async list(podUid?: string): Promise<Listing> {
    const labelSelector = podUid === undefined ? {} : { [runtimeLabels.podUid]: podUid };
    const sandboxFilter: MessageInitShape<typeof PodSandboxFilterSchema> = { labelSelector };
    const containerFilter: MessageInitShape<typeof ContainerFilterSchema> = { labelSelector };
    const [sandboxes, containers] = await Promise.all([
      this.#query('ListPodSandbox', RuntimeService.method.listPodSandbox, { filter: sandboxFilter }),
      this.#query('ListContainers', RuntimeService.method.listContainers, { filter: containerFilter }),
    ]);
    return {
      sandboxes: sandboxes.items.map(toSandbox),
      containers: containers.containers.map((item) => ({
        id: item.id,
        sandboxId: item.podSandboxId,
        podUid: item.labels[runtimeLabels.podUid] ?? '',
        name: item.metadata?.name ?? '',
        attempt: item.metadata?.attempt ?? 0,
        state: containerState(item.state),
      })),
    };
  }

  async containerStatus(id: string): Promise<RuntimeContainer> {
    const [{ status }, { containers }] = await Promise.all([
      this.#query('ContainerStatus', RuntimeService.method.containerStatus, { containerId: id }),
      this.#query('ListContainers', RuntimeService.method.listContainers, { filter: { id } }),
    ]);
    if (!status) throw new RuntimeError('not-found', `container ${id} no longer exists`);
    return toContainer(status, containers[0]?.podSandboxId ?? '');
  }

  async sandboxIps(id: string): Promise<string[]> {
    const { status } = await this.#query('PodSandboxStatus', RuntimeService.method.podSandboxStatus, {
      podSandboxId: id,
    });
    const network = status?.network;
    if (!network || network.ip === '') return [];
    return [network.ip, ...network.additionalIps.map(({ ip }) => ip)];
  }

  async runSandbox(spec: SandboxSpec): Promise<string> {
    try {
      return await this.#runSandbox(spec);
    } catch (error) {
      // Only a missing sandbox image is repaired here. containerd's error names that image when it has failed to pull
      // it.
      if (!(error as Error).message.includes(PAUSE_IMAGE)) throw error;
      this.#logger.warn({ image: PAUSE_IMAGE }, 'the sandbox image is missing: importing it again');
      this.#restoringImage ??= restoreSandboxImage(this.#socket).finally(() => {
        this.#restoringImage = undefined;
      });
      await this.#restoringImage.catch((cause: Error) => {
        throw new RuntimeError('failed', `the sandbox image ${PAUSE_IMAGE} is missing: ${cause.message}`, { cause });
      });
      return this.#runSandbox(spec);
    }
  }

  async #runSandbox(spec: SandboxSpec): Promise<string> {
    const answer = await this.#change('RunPodSandbox', RuntimeService.method.runPodSandbox, {
      config: sandboxConfig(spec),
      runtimeHandler: spec.runtimeHandler,
    });
    return answer.podSandboxId;
  }

  async stopSandbox(id: string): Promise<void> {
    await this.#tearDown(id, () =>
      this.#gone(this.#change('StopPodSandbox', RuntimeService.method.stopPodSandbox, { podSandboxId: id })),
    );
  }

  async removeSandbox(id: string): Promise<void> {
    const remove = () => this.#change('RemovePodSandbox', RuntimeService.method.removePodSandbox, { podSandboxId: id });
    await this.#tearDown(id, () => this.#remove(remove));
  }

  async createContainer(sandboxId: string, spec: ContainerSpec, sandbox: SandboxSpec): Promise<string> {
    await this.#requireIntact(spec.imageId, spec.image);
    const answer = await this.#change('CreateContainer', RuntimeService.method.createContainer, {
      podSandboxId: sandboxId,
      config: containerConfig(spec, sandbox.namespaces),
      sandboxConfig: sandboxConfig(sandbox),
    });
    return answer.containerId;
  }

  async startContainer(id: string): Promise<void> {
    await this.#change('StartContainer', RuntimeService.method.startContainer, { containerId: id });
  }

  async updateResources(id: string, resources: ContainerResources): Promise<void> {
    await this.#change('UpdateContainerResources', RuntimeService.method.updateContainerResources, {
      containerId: id,
      linux: linuxResources(resources),
    });
  }

  async updateCpus(id: string, cpus: string, cpuQuotaUs: number): Promise<void> {
    await this.#change('UpdateContainerResources', RuntimeService.method.updateContainerResources, {
      containerId: id,
      linux: { cpusetCpus: cpus, cpuQuota: BigInt(cpuQuotaUs || -1) },
    });
  }

  async stopContainer(id: string, graceMs: number): Promise<void> {
    const timeout = BigInt(Math.ceil(graceMs / 1000));
    const deadlineMs = graceMs + KILL_TIMEOUT_MS;
    await this.#gone(
      this.#call('StopContainer', deadlineMs, (deadline) =>
        this.#runtime.unary(RuntimeService.method.stopContainer, { containerId: id, timeout }, { deadline }),
      ),
    );
  }

  async removeContainer(id: string): Promise<void> {
    await this.#remove(() =>
      this.#change('RemoveContainer', RuntimeService.method.removeContainer, { containerId: id }),
    );
  }

  async execSync(id: string, command: readonly string[], timeoutMs: number): Promise<ExecResult> {
    const timeout = BigInt(Math.max(1, Math.ceil(timeoutMs / 1000)));
    // The deadline is slightly longer than the runtime's own timeout, so that the runtime's more informative error
    // arrives first.
    return this.#call('ExecSync', timeoutMs + 2_000, (deadline) =>
      this.#runtime.unary(
        RuntimeService.method.execSync,
        { containerId: id, cmd: [...command], timeout },
        { deadline },
      ),
    );
  }

  async imageStatus(image: string): Promise<FoundImage | undefined> {
    // The repair may remove the image. One that stays unverified is refused on use, where the pod reports the reason.
    await this.#verify(image);
    const answer = await this.#call('ImageStatus', QUERY_TIMEOUT_MS, (deadline) =>
      this.#images.unary(ImageService.method.imageStatus, { image: { image } }, { deadline }),
    );
    if (!answer.image) return undefined;
    const { id, uid, username, repoTags, repoDigests } = answer.image;
    return {
      id,
      names: [...repoTags, ...repoDigests],
      ...(uid && { user: Number(uid.value) }),
      ...(username !== '' && { username }),
    };
  }

  async mountImage(image: string, target: string): Promise<void> {
    await this.#requireIntact(image, image);
    await createImageMounts(this.#socket)(image, target);
  }

  async listImages(): Promise<RuntimeImage[]> {
    const { images } = await this.#imageCall('ListImages', ImageService.method.listImages, {});
    return images.map(({ id, repoTags, repoDigests, size, pinned }) => ({
      id,
      tags: repoTags,
      digests: repoDigests,
      sizeBytes: Number(size),
      pinned,
    }));
  }

  async removeImage(id: string): Promise<void> {
    await this.#gone(
      this.#imageCall(
        'RemoveImage',
        ImageService.method.removeImage,
        { image: { image: id } },
        REMOVE_IMAGE_TIMEOUT_MS,
      ),
    );
  }

  async imageFileSystem(): Promise<{ path: string; usedBytes: number }> {
    const answer = await this.#imageCall('ImageFsInfo', ImageService.method.imageFsInfo, {});
    const [found] = answer.imageFilesystems;
    return { path: found?.fsId?.mountpoint ?? '/', usedBytes: Number(found?.usedBytes?.value ?? 0n) };
  }

  async writableLayers(): Promise<Map<string, { bytes: number; inodes: number }>> {
    const { stats } = await this.#query('ListContainerStats', RuntimeService.method.listContainerStats, {});
    return new Map(
      stats.map(({ attributes, writableLayer }) => [
        attributes?.id ?? '',
        {
          bytes: Number(writableLayer?.usedBytes?.value ?? 0n),
          inodes: Number(writableLayer?.inodesUsed?.value ?? 0n),
        },
      ]),
    );
  }

  async endForgotten(): Promise<void> {
    const { items } = await this.#query('ListPodSandbox', RuntimeService.method.listPodSandbox, {});
    await this.#orphanShims.look(new Set(items.map(({ id }) => id)));
  }

  async reopenLog(id: string): Promise<void> {
    await this.#query('ReopenContainerLog', RuntimeService.method.reopenContainerLog, { containerId: id });
  }

  pullImage(image: string, auth: RegistryAuth | undefined, signal: AbortSignal): Promise<void> {
    return this.#pulls.run(async () => {
      try {
        await this.#images.unary(
          ImageService.method.pullImage,
          { image: { image }, ...(auth && { auth }) },
          { deadline: Date.now() + PULL_TIMEOUT_MS, signal },
        );
      } catch (cause) {
        if (grpcCode(cause) === grpc.status.UNAVAILABLE) throw runtimeError('PullImage', cause);
        throw new RuntimeError('image-pull', details(cause), { cause });
      }
    });
  }

  watch(onEvent: (event: RuntimeEvent) => void, signal: AbortSignal): void {
    watchContainerdEvents(this.#socket, onEvent, signal, this.#logger);
  }

  close(): void {
    this.#runtime.close();
    this.#images.close();
  }

  /**
   * Waits for the repair after a power cut, and returns why the image may still be damaged. Health checks and sandboxes
   * do not call this, so that the node stays ready during a long repair.
   */
  async #verify(image: string): Promise<string | undefined> {
    await this.#pulls.recover();
    const layersOfImage = async () => {
      const request = { image: { image }, verbose: true };
      const { info } = await this.#imageCall('ImageStatus', ImageService.method.imageStatus, request);
      return chainIds(JSON.parse(info.info ?? '{}').imageSpec?.rootfs?.diff_ids ?? []);
    };
    return this.#unverified.verify(layersOfImage).catch((cause) => {
      throw cause instanceof RuntimeError ? cause : runtimeError('RepairImages', cause);
    });
  }

  async #requireIntact(image: string, name: string): Promise<void> {
    const problem = await this.#verify(image);
    if (problem === undefined) return;
    throw new RuntimeError(
      'failed',
      `image "${name}" may be damaged by a power cut and is not repaired yet: ${problem}`,
    );
  }

  #imageCall<I extends DescMessage, O extends DescMessage>(
    name: string,
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
    timeoutMs = QUERY_TIMEOUT_MS,
  ): Promise<MessageShape<O>> {
    return this.#call(name, timeoutMs, (deadline) => this.#images.unary(method, request, { deadline }));
  }

  #query<I extends DescMessage, O extends DescMessage>(
    name: string,
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
  ): Promise<MessageShape<O>> {
    return this.#call(name, QUERY_TIMEOUT_MS, (deadline) => this.#runtime.unary(method, request, { deadline }));
  }

  #change<I extends DescMessage, O extends DescMessage>(
    name: string,
    method: DescMethodUnary<I, O>,
    request: MessageInitShape<I>,
  ): Promise<MessageShape<O>> {
    return this.#call(name, CHANGE_TIMEOUT_MS, (deadline) => this.#runtime.unary(method, request, { deadline }));
  }

  async #call<T>(name: string, timeoutMs: number, call: (deadline: number) => Promise<T>): Promise<T> {
    try {
      return await countRuntimeCall(name, call(Date.now() + timeoutMs));
    } catch (error) {
      throw runtimeError(name, error);
    }
  }

  /** If the call fails and the sandbox has empty cached CNI results, removes them and repeats the call. */
  async #tearDown(sandboxId: string, call: () => Promise<void>): Promise<void> {
    try {
      await call();
    } catch (error) {
      if (!(await removeEmptyCniResults(sandboxId))) throw error;
      this.#logger.warn(
        { sandboxId },
        "removed the sandbox's empty CNI result files, which a power loss can leave behind",
      );
      await call();
    }
  }

  /** If a task that CRI does not know blocks the removal, kills the task and retries once. */
  async #remove(call: () => Promise<unknown>): Promise<void> {
    try {
      await this.#gone(call());
    } catch (error) {
      const id = strayTaskOf(error);
      if (id === undefined) throw error;
      this.#logger.warn({ id }, 'killing a containerd task left by an interrupted container start');
      await this.#gone(this.#call('EndTask', KILL_TIMEOUT_MS, (deadline) => endTask(this.#socket, id, deadline)));
      await this.#gone(call());
    }
  }

  /** Treats not-found as success, so that stopping and removing are idempotent. */
  async #gone(call: Promise<unknown>): Promise<void> {
    try {
      await call;
    } catch (error) {
      if (!(error instanceof RuntimeError && error.code === 'not-found')) throw error;
    }
  }
}

function details(error: unknown): string {
  return error instanceof Error && 'details' in error && typeof error.details === 'string' && error.details !== ''
    ? error.details
    : String(error);
}

const CODES: Partial<Record<grpc.status, RuntimeErrorCode>> = {
  [grpc.status.UNAVAILABLE]: 'unavailable',
  [grpc.status.NOT_FOUND]: 'not-found',
  [grpc.status.DEADLINE_EXCEEDED]: 'timeout',
};

function runtimeError(call: string, cause: unknown): RuntimeError {
  const code = grpcCode(cause);
  const known = code === undefined ? undefined : CODES[code];
  return new RuntimeError(known ?? 'failed', `${call}: ${details(cause)}`, { cause });
}
