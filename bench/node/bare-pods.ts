/**
 * What containerd itself takes for a pod: RunPodSandbox, CreateContainer and StartContainer, with the configuration that the agent has sent for a pod like
 * it. That is asked back from containerd, so both do the same work. Only for a node whose agent is stopped: it would remove pods that it does not know.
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
  /** On the clock of `performance.now()`. */
  readonly startedMs: number;
  /** Milliseconds of each of the three calls. */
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

  /** As the running pod of this name has them; it has to stay, because its volumes and its cgroup are used by all. */
  static async like(podName: string, socket: string): Promise<BarePods> {
    const client = containerdClient(RuntimeService, socket);
    const { items } = await client.unary(method.listPodSandbox, {});
    const sandbox = items.find(({ metadata }) => metadata?.name === podName);
    const { containers } = await client.unary(method.listContainers, { filter: { podSandboxId: sandbox?.id ?? '' } });
    const [container] = containers;
    if (!sandbox || !container) throw new Error(`containerd at ${socket} runs no pod "${podName}"`);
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

/** containerd tells what it was given as JSON, in the words of the protocol's definition. */
function configOf(info: Record<string, string>): JsonValue {
  const { config } = JSON.parse(info.info ?? '{}') as { config?: JsonValue };
  if (!config) throw new Error('containerd does not tell the configuration of what runs');
  return config;
}
