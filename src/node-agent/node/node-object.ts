/** Builds the Node object and the status that the agent reports. Pure. */
import type { ContainerImage, Node, NodeCondition, NodeStatus, Taint } from '../../api/generated/types/core-v1.ts';
import { providedAddressAnnotation, uninitializedTaint } from '../../api/kinds/node/of-cloud.ts';
import { type PortReport, reportToCondition } from '../../api/kinds/service/node-load-balancer.ts';
import { type Resources, toResources } from '../../api/meta/pod-resources.ts';
import { canonicalQuantity } from '../../api/meta/quantity.ts';
import type { DeviceAmounts } from '../devices/types.ts';
import { hostCondition } from '../host/host-condition.ts';
import type { HostProblem } from '../host/requirement.ts';
import type { FieldContext } from '../pod/fields.ts';
import { rfc3339 } from '../pod/status.ts';
import type { RuntimeHandler } from '../runtime/runtime.ts';
import { DECLARED_FEATURES } from './declared-features.ts';
import { hugePageResources } from './huge-pages.ts';
import { MAX_PODS, type Machine } from './machine.ts';

export interface NodeIdentity {
  readonly name: string;
  readonly address: string;
  readonly moreAddresses?: readonly string[] | undefined;
  readonly externalAddress?: string | undefined;
  readonly port: number;
  readonly labels: Readonly<Record<string, string>>;
  readonly taints?: readonly Taint[];
  readonly machine: Machine;
  /** Whether an external cloud provider initializes the Node. It is tainted until then. */
  readonly isOfCloud?: boolean | undefined;
  /** For example `containerd://1.6.20`. */
  readonly runtimeVersion: string;
}

export interface NodeHealth {
  /** Undefined when the node is ready. */
  readonly notReady: { readonly reason: string; readonly message: string } | undefined;
  readonly memoryPressure: boolean;
  readonly diskPressure: boolean;
  readonly pidPressure: boolean;
  readonly images?: readonly ContainerImage[];
  /** The runtime handlers, if the runtime reports them. */
  readonly handlers?: readonly RuntimeHandler[];
  readonly hasGroupsPolicy?: boolean | undefined;
  readonly volumesInUse?: readonly string[];
  readonly devices?: DeviceAmounts | undefined;
  /** Undefined until a LoadBalancer Service has requested a port on this node. */
  readonly balancerPorts?: PortReport | undefined;
  /** Undefined on a node that has never had such a problem. */
  readonly hostProblems?: readonly HostProblem[] | undefined;
}

/** Returns the CPU, memory and ephemeral storage that are available to pods. */
export function allocatable({ reserved, ...machine }: Machine): FieldContext['allocatable'] {
  const { cpuMilli = 0, memoryBytes = 0, diskBytes = 0 } = reserved ?? {};
  return amounts(machine.cpus * 1000 - cpuMilli, machine.memoryBytes - memoryBytes, machine.diskBytes - diskBytes);
}

function amounts(cpuMilli: number, memoryBytes: number, diskBytes: number): FieldContext['allocatable'] {
  // Uses the API's canonical form; otherwise every report would look like a change.
  const kib = (bytes: number) => canonicalQuantity(`${Math.max(0, Math.floor(bytes / 1024))}Ki`);
  const cpu = cpuMilli % 1000 === 0 ? String(cpuMilli / 1000) : `${Math.max(0, cpuMilli)}m`;
  return { cpu, memory: kib(memoryBytes), ephemeralStorage: kib(diskBytes) };
}

function resourceList(
  { cpu, memory, ephemeralStorage }: FieldContext['allocatable'],
  { maxPods = MAX_PODS, hugePages }: Machine,
) {
  return { cpu, memory, 'ephemeral-storage': ephemeralStorage, pods: String(maxPods), ...hugePageResources(hugePages) };
}

/** Returns the allocatable resources as numbers, for admission. */
export function allocatableAmounts(machine: Machine): Resources {
  return toResources(resourceList(allocatable(machine), machine));
}

interface Amounts {
  readonly capacity: Record<string, string>;
  readonly allocatable: Record<string, string>;
}

const amountsOf = new WeakMap<Machine, Amounts>();

/** Cached, because the machine does not change and the status is rebuilt often. */
function machineAmounts(machine: Machine): Amounts {
  let found = amountsOf.get(machine);
  if (!found) {
    const { reserved: _, ...whole } = machine;
    found = {
      capacity: resourceList(allocatable(whole), machine),
      allocatable: resourceList(allocatable(machine), machine),
    };
    amountsOf.set(machine, found);
  }
  return found;
}

function withDevices(machine: Amounts, devices: DeviceAmounts | undefined): Amounts {
  if (!devices) return machine;
  return {
    capacity: { ...machine.capacity, ...devices.capacity },
    allocatable: { ...machine.allocatable, ...devices.allocatable },
  };
}

export function nodeStatus(
  identity: NodeIdentity,
  health: NodeHealth,
  previous: NodeStatus | undefined,
  nowMs: number,
): NodeStatus {
  return {
    addresses: [
      ...[identity.address, ...(identity.moreAddresses ?? [])].map((address) => ({ type: 'InternalIP', address })),
      ...(identity.externalAddress === undefined ? [] : [{ type: 'ExternalIP', address: identity.externalAddress }]),
      { type: 'Hostname', address: identity.name },
    ],
    ...withDevices(machineAmounts(identity.machine), health.devices),
    conditions: conditions(health).map((condition) => {
      const before = previous?.conditions?.find(({ type }) => type === condition.type);
      const now = rfc3339(nowMs);
      const since = before?.status === condition.status ? (before.lastTransitionTime ?? now) : now;
      return { ...condition, lastHeartbeatTime: now, lastTransitionTime: since };
    }),
    ...(health.images && health.images.length > 0 && { images: [...health.images] }),
    ...(health.handlers &&
      health.handlers.length > 0 && {
        runtimeHandlers: health.handlers.map(({ name, recursiveReadOnlyMounts, userNamespaces }) => ({
          name,
          features: { recursiveReadOnlyMounts, userNamespaces },
        })),
      }),
    ...(health.hasGroupsPolicy !== undefined && { features: { supplementalGroupsPolicy: health.hasGroupsPolicy } }),
    ...(health.volumesInUse && health.volumesInUse.length > 0 && { volumesInUse: [...health.volumesInUse] }),
    declaredFeatures: [...DECLARED_FEATURES],
    daemonEndpoints: { kubeletEndpoint: { Port: identity.port } },
    nodeInfo: { ...identity.machine.info, containerRuntimeVersion: identity.runtimeVersion },
  };
}

/** kubelet's reason and message for each status of the pressure conditions. */
const pressureTexts = {
  MemoryPressure: {
    True: ['KubeletHasInsufficientMemory', 'kubelet has insufficient memory available'],
    False: ['KubeletHasSufficientMemory', 'kubelet has sufficient memory available'],
  },
  DiskPressure: {
    True: ['KubeletHasDiskPressure', 'kubelet has disk pressure'],
    False: ['KubeletHasNoDiskPressure', 'kubelet has no disk pressure'],
  },
  PIDPressure: {
    True: ['KubeletHasInsufficientPID', 'kubelet has insufficient PID available'],
    False: ['KubeletHasSufficientPID', 'kubelet has sufficient PID available'],
  },
} as const;

function conditions(health: NodeHealth): NodeCondition[] {
  const pressure = (type: keyof typeof pressureTexts, isShort: boolean): NodeCondition => {
    const [reason, message] = pressureTexts[type][isShort ? 'True' : 'False'];
    return { type, status: isShort ? 'True' : 'False', reason, message };
  };
  return [
    pressure('MemoryPressure', health.memoryPressure),
    pressure('DiskPressure', health.diskPressure),
    pressure('PIDPressure', health.pidPressure),
    ...(health.balancerPorts ? [reportToCondition(health.balancerPorts)] : []),
    ...(health.hostProblems ? [hostCondition(health.hostProblems)] : []),
    health.notReady
      ? { type: 'Ready', status: 'False', ...health.notReady }
      : { type: 'Ready', status: 'True', reason: 'KubeletReady', message: 'kubelet is posting ready status' },
  ];
}

export function nodeObject(identity: NodeIdentity, status: NodeStatus): Node {
  const taints = [...(identity.taints ?? []), ...(identity.isOfCloud ? [uninitializedTaint] : [])];
  return {
    apiVersion: 'v1',
    kind: 'Node',
    metadata: {
      name: identity.name,
      labels: {
        'kubernetes.io/hostname': identity.name,
        'kubernetes.io/os': identity.machine.info.operatingSystem,
        'kubernetes.io/arch': identity.machine.info.architecture,
        'beta.kubernetes.io/os': identity.machine.info.operatingSystem,
        'beta.kubernetes.io/arch': identity.machine.info.architecture,
        ...identity.labels,
      },
      ...(identity.isOfCloud && {
        annotations: {
          [providedAddressAnnotation]: [identity.address, ...(identity.moreAddresses ?? [])].join(','),
        },
      }),
    },
    // The spec is used only when the Node is created.
    spec: taints.length > 0 ? { taints } : {},
    status,
  };
}

/** Whether two statuses are equal apart from their heartbeat times, so that no write is needed. */
export function sameNodeStatus(a: NodeStatus, b: NodeStatus): boolean {
  const plain = (status: NodeStatus) =>
    JSON.stringify({ ...status, conditions: status.conditions?.map((c) => ({ ...c, lastHeartbeatTime: undefined })) });
  return plain(a) === plain(b);
}
