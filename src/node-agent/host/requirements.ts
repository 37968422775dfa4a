/** The list of what a node needs of its host. Problems are reported in this order. */
import { cpus } from 'node:os';
import type { Logger } from '../../lib/logger.ts';
import type { AgentConfig } from '../config.ts';
import { inspectSandboxImage, replaceSandboxImage, restoreSandboxImage } from '../images/sandbox-image.ts';
import { isOwnKernel, kernelSettings } from './kernel-settings.ts';
import type { MemoryReservation } from './memory-reservation.ts';
import { forwarding, type HostNetwork, hostPorts, networkRules, podNetwork, resolvers } from './network.ts';
import type { Requirement, SandboxState } from './requirement.ts';
import { sandboxCreation, sandboxImage } from './sandboxes.ts';

export interface RequirementsOptions {
  readonly config: Pick<AgentConfig, 'tuneKernel' | 'nodeName'>;
  /** containerd's socket. */
  readonly socket: string;
  readonly network: HostNetwork;
  readonly memory: MemoryReservation | undefined;
  /** Returns undefined until the pods' workers have been started. */
  sandboxes(): readonly SandboxState[] | undefined;
  areAssignmentsKnown(): boolean;
  isNetworkReady(): boolean;
  readonly logger: Logger;
}

export function hostRequirements(options: RequirementsOptions): Requirement[] {
  const { config, socket, network, memory, logger } = options;
  const sandboxes = () => options.sandboxes() ?? [];
  const image = {
    inspect: () => inspectSandboxImage(socket),
    restore: () => restoreSandboxImage(socket),
    replace: () => replaceSandboxImage(socket),
  };
  const tunesKernel = config.tuneKernel === true && isOwnKernel();
  if (config.tuneKernel && !tunesKernel)
    logger.info('tuneKernel has no effect, because this node shares the kernel of another host');
  return [
    // Metrics classify the condition by its reason, which is that of the first problem.
    networkRules(network),
    sandboxImage(image, sandboxes, logger),
    sandboxCreation(sandboxes, config.nodeName, options.isNetworkReady),
    forwarding(network),
    podNetwork(network),
    hostPorts(network, options.sandboxes, options.areAssignmentsKnown),
    resolvers(network),
    ...(memory ? [memory] : []),
    ...(tunesKernel ? [kernelSettings({ root: '/', cpus: cpus().length, logger })] : []),
  ];
}
