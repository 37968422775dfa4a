/**
 * Measures containerd's own time to start a pod: RunPodSandbox, CreateContainer and StartContainer. The configuration
 * is read back from a pod that the agent started, so both do the same work. The node's agent must be stopped, because
 * it would remove pods that it does not know.
 */
import { randomUUID } from 'node:crypto';
import { create, fromJson, type JsonValue } from '@bufbuild/protobuf';
import {
  type ContainerConfig,
  ContainerConfigSchema,
  type PodSandboxConfig,
  PodSandboxConfigSchema,
  PodSandboxMetadataSchema,
  RuntimeService,
} from '../../src/gen/runtime/v1/api_pb.ts';
import type { GrpcClient } from '../../src/lib/grpc/service.ts';
import { containerdClient } from '../../src/node-agent/runtime/containerd-client.ts';

const deadlineMs = 120_000;
const { method } = RuntimeService;

export interface BarePod {
  readonly sandboxId: string;
  readonly containerId: string;
  /** A `performance.now()` timestamp. */
  readonly startedMs: number;
  /** The duration of each of the three calls, in milliseconds. */
  readonly callsMs: readonly [run: number, create: number, start: number];
}

export class BarePods {
  readonly #client: GrpcClient<typeof RuntimeService>;
  readonly #sandbox: PodSandboxConfig;
  readonly #container: ContainerConfig;

  private constructor(
    client: GrpcClient<typeof RuntimeService>,
    sandbox: PodSandboxConfig,
    container: ContainerConfig,
  ) {
    this.#client = client;
    this.#sandbox = sandbox;
    this.#container = container;
  }

  /**
   * Copies the configuration of the running pod `podName`. That pod must keep running, because the copies share its
   * volumes and cgroup.
   */
  static async like(podName: string, socket: string): Promise<BarePods> {
    const client = containerdClient(RuntimeService, socket);
    const { items } = await client.unary(method.listPodSandbox, {});
    const sandbox = items.find(({ metadata }) => metadata?.name === podName);
    const { containers } = await client.unary(method.listContainers, { filter: { podSandboxId: sandbox?.id ?? '' } });
    const [container] = containers;
    if (!sandbox || !container) throw new Error(`containerd at ${socket} has no pod "${podName}" with a container`);
    const sandboxStatus = await client.unary(method.podSandboxStatus, { podSandboxId: sandbox.id, verbose: true });
    const containerStatus = await client.unary(method.containerStatus, { containerId: container.id, verbose: true });
    const options = { ignoreUnknownFields: true };
    return new BarePods(
      client,
      fromJson(PodSandboxConfigSchema, configOf(sandboxStatus.info), options),
      fromJson(ContainerConfigSchema, configOf(containerStatus.info), options),
    );
  }

  async start(): Promise<BarePod> {
    const uid = randomUUID();
    const metadata = create(PodSandboxMetadataSchema, { name: `bare-${uid}`, namespace: 'default', uid });
    const config = { ...this.#sandbox, metadata, hostname: metadata.name };
    const options = { deadline: Date.now() + deadlineMs };
    const startedMs = performance.now();
    const { podSandboxId } = await this.#client.unary(method.runPodSandbox, { config }, options);
    const ranMs = performance.now();
    const container = { ...this.#container, logPath: `${metadata.name}.log` };
    const request = { podSandboxId, config: container, sandboxConfig: config };
    const { containerId } = await this.#client.unary(method.createContainer, request, options);
    const createdMs = performance.now();
    await this.#client.unary(method.startContainer, { containerId }, options);
    const callsMs = [ranMs - startedMs, createdMs - ranMs, performance.now() - createdMs] as const;
    return { sandboxId: podSandboxId, containerId, startedMs, callsMs };
  }

  async remove({ sandboxId, containerId }: BarePod): Promise<void> {
    await this.#client.unary(method.stopContainer, { containerId, timeout: 0n });
    await this.#client.unary(method.stopPodSandbox, { podSandboxId: sandboxId });
    await this.#client.unary(method.removePodSandbox, { podSandboxId: sandboxId });
  }

  close(): void {
    this.#client.close();
  }
}

/** containerd's verbose status holds the original configuration as JSON, with the CRI's field names. */
function configOf(info: Record<string, string>): JsonValue {
  const { config } = JSON.parse(info.info ?? '{}') as { config?: JsonValue };
  if (!config) throw new Error("containerd's verbose status contains no configuration");
  return config;
}
