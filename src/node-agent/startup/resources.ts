/** Reads the host's capacity and sets up the cgroups that limit pods. */

import { podsCgroup } from '../cgroups/cgroup-plan.ts';
import { MemoryReservation } from '../host/memory-reservation.ts';
import { readMachine } from '../node/machine.ts';
import { podsMemoryLimit, reservedOf } from '../node/reserved.ts';
import { startResourceControl } from '../node/resource-control.ts';
import type { NodeAgentOptions } from '../node-agent.ts';
import type { StartContext } from './context.ts';

/** The default PID limit per pod: enough for any normal workload, and small compared with the kernel's limit. */
const DEFAULT_POD_PIDS = 4096;

export interface NodeResources extends Awaited<ReturnType<typeof startResourceControl>> {
  readonly machine: NodeAgentOptions['identity']['machine'];
  readonly podPidsLimit: number;
  /** Undefined unless memory is reserved and the reservation is enforced. */
  readonly memory: MemoryReservation | undefined;
}

export async function startResources({ config, runtime, paths, logger }: StartContext): Promise<NodeResources> {
  const { dataDir, podPidsLimit = DEFAULT_POD_PIDS } = config;
  const { cgroupParent } = runtime;
  const found = await readMachine(dataDir);
  const reserved = reservedOf(found, config, config.housekeeping?.evictionHard);
  const machine = { ...found, reserved, maxPods: config.maxPods };
  const limitBytes = config.enforceReservedMemory ? podsMemoryLimit(found, config) : undefined;
  const { cgroups, policy } = await startResourceControl({
    settings: config,
    machine,
    cgroupParent,
    podPidsLimit,
    keepsMemoryLimit: limitBytes !== undefined,
    cpusFile: paths.cpus,
    logger,
  });
  const allocatableBytes = found.memoryBytes - reserved.memoryBytes;
  const cgroup = podsCgroup(cgroupParent);
  const memory = limitBytes === undefined ? undefined : new MemoryReservation({ cgroup, limitBytes, allocatableBytes });
  return { machine, cgroups, policy, podPidsLimit, memory };
}
