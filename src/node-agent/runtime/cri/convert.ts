/** Converts between the runtime interface's types and CRI messages. */
import { existsSync, readdirSync } from 'node:fs';
import type { MessageInitShape } from '@bufbuild/protobuf';
import {
  type ContainerConfigSchema,
  type ContainerStatus,
  ContainerState as CriState,
  type LinuxContainerUser,
  MountPropagation,
  NamespaceMode,
  type PodSandbox,
  type PodSandboxConfigSchema,
  PodSandboxState,
  Protocol,
  SecurityProfile_ProfileType,
  Signal,
  SupplementalGroupsPolicy,
} from '../../../gen/runtime/v1/api_pb.ts';
import {
  type AppArmorProfile,
  type ContainerResources,
  type ContainerSecurity,
  type ContainerSpec,
  type ContainerState,
  IDS_PER_POD,
  type NamespaceOptions,
  type RuntimeContainer,
  runtimeLabels,
  type Sandbox,
  type SandboxSpec,
  type SeccompProfile,
  type SeLinuxLabel,
} from '../runtime.ts';

const NANOSECONDS_PER_MS = 1_000_000n;

const STATE: Record<CriState, ContainerState> = {
  [CriState.CONTAINER_CREATED]: 'created',
  [CriState.CONTAINER_RUNNING]: 'running',
  [CriState.CONTAINER_EXITED]: 'exited',
  [CriState.CONTAINER_UNKNOWN]: 'unknown',
};

const PROPAGATION = {
  private: MountPropagation.PROPAGATION_PRIVATE,
  'host-to-container': MountPropagation.PROPAGATION_HOST_TO_CONTAINER,
  bidirectional: MountPropagation.PROPAGATION_BIDIRECTIONAL,
} as const;

export function toMs(nanoseconds: bigint): number {
  return nanoseconds <= 0n ? 0 : Number(nanoseconds / NANOSECONDS_PER_MS);
}

export function containerState(state: CriState): ContainerState {
  return STATE[state] ?? 'unknown';
}

export function toSandbox(item: PodSandbox): Sandbox {
  return {
    id: item.id,
    pod: {
      namespace: item.metadata?.namespace ?? '',
      name: item.metadata?.name ?? '',
      uid: item.labels[runtimeLabels.podUid] ?? item.metadata?.uid ?? '',
    },
    attempt: item.metadata?.attempt ?? 0,
    ready: item.state === PodSandboxState.SANDBOX_READY,
    createdAtMs: toMs(item.createdAt),
    annotations: item.annotations,
  };
}

export function toContainer(status: ContainerStatus, sandboxId: string): RuntimeContainer {
  return {
    id: status.id,
    sandboxId,
    podUid: status.labels[runtimeLabels.podUid] ?? '',
    name: status.metadata?.name ?? '',
    attempt: status.metadata?.attempt ?? 0,
    state: containerState(status.state),
    createdAtMs: toMs(status.createdAt),
    startedAtMs: toMs(status.startedAt),
    finishedAtMs: toMs(status.finishedAt),
    exitCode: status.exitCode,
    reason: status.reason,
    message: status.message,
    image: status.image?.image ?? '',
    imageId: status.imageRef,
    annotations: status.annotations,
    logPath: status.logPath,
    ...(status.stopSignal !== Signal.RUNTIME_DEFAULT && { stopSignal: signalName(status.stopSignal) }),
    ...(status.user?.linux && { user: containerUser(status.user.linux) }),
  };
}

function containerUser({ uid, gid, supplementalGroups }: LinuxContainerUser) {
  return { uid: Number(uid), gid: Number(gid), supplementalGroups: supplementalGroups.map(Number) };
}

/** Returns the user namespace's ID mapping, which is the same for users and groups. Empty without a user namespace. */
function idMappings({ firstHostId }: NamespaceOptions) {
  return firstHostId === undefined ? [] : [{ hostId: firstHostId, containerId: 0, length: IDS_PER_POD }];
}

function namespaceOptions(options: NamespaceOptions) {
  const ids = idMappings(options);
  return {
    network: options.hostNetwork ? NamespaceMode.NODE : NamespaceMode.POD,
    pid: options.hostPid ? NamespaceMode.NODE : options.sharePid ? NamespaceMode.POD : NamespaceMode.CONTAINER,
    ipc: options.hostIpc ? NamespaceMode.NODE : NamespaceMode.POD,
    ...(ids.length > 0 && { usernsOptions: { mode: NamespaceMode.POD, uids: ids, gids: ids } }),
  };
}

function ids(value: { readonly runAsUser?: number; readonly runAsGroup?: number }) {
  return {
    ...(value.runAsUser !== undefined && { runAsUser: { value: BigInt(value.runAsUser) } }),
    ...(value.runAsGroup !== undefined && { runAsGroup: { value: BigInt(value.runAsGroup) } }),
  };
}

function groups(value: { readonly supplementalGroups: readonly number[]; readonly hasOnlyOwnGroups: boolean }) {
  const { Merge, Strict } = SupplementalGroupsPolicy;
  return {
    supplementalGroups: value.supplementalGroups.map(BigInt),
    supplementalGroupsPolicy: value.hasOnlyOwnGroups ? Strict : Merge,
  };
}

function seLinux(label: SeLinuxLabel | undefined) {
  if (!label) return {};
  const { user = '', role = '', type = '', level = '' } = label;
  return { selinuxOptions: { user, role, type, level } };
}

export function sandboxConfig(spec: SandboxSpec): MessageInitShape<typeof PodSandboxConfigSchema> {
  return {
    metadata: { ...spec.pod, attempt: spec.attempt },
    hostname: spec.namespaces.hostNetwork ? '' : spec.hostname,
    logDirectory: spec.logDirectory,
    ...(spec.dns && {
      dnsConfig: { servers: [...spec.dns.servers], searches: [...spec.dns.searches], options: [...spec.dns.options] },
    }),
    portMappings: spec.portMappings.map((mapping) => ({ ...mapping, protocol: Protocol[mapping.protocol] })),
    labels: { ...spec.labels },
    annotations: { ...spec.annotations },
    linux: {
      cgroupParent: spec.cgroupParent,
      sysctls: { ...spec.sysctls },
      securityContext: {
        namespaceOptions: namespaceOptions(spec.namespaces),
        privileged: spec.privileged,
        ...groups(spec),
        seccomp: { profileType: SecurityProfile_ProfileType.RuntimeDefault },
        ...ids(spec),
        ...seLinux(spec.seLinux),
      },
    },
  };
}

export function containerConfig(
  spec: ContainerSpec,
  namespaces: NamespaceOptions,
): MessageInitShape<typeof ContainerConfigSchema> {
  const mappings = idMappings(namespaces);
  return {
    metadata: { name: spec.name, attempt: spec.attempt },
    image: { image: spec.imageId },
    command: [...spec.command],
    args: [...spec.args],
    workingDir: spec.workingDir,
    envs: spec.env.map(({ name, value }) => ({ key: name, value })),
    mounts: spec.mounts.map((mount) => ({
      containerPath: mount.containerPath,
      hostPath: mount.hostPath,
      readonly: mount.readOnly,
      recursiveReadOnly: mount.isRecursivelyReadOnly === true,
      ...(mount.isRelabeled && { selinuxRelabel: true }),
      // With ID-mapped mounts, files on disk have the IDs that the pod sees.
      uidMappings: mappings,
      gidMappings: mappings,
      propagation: PROPAGATION[mount.propagation],
    })),
    devices: (spec.devices ?? []).map(({ containerPath, hostPath, readOnly, permissions }) => ({
      containerPath,
      hostPath,
      permissions: permissions ?? (readOnly ? 'r' : 'mrw'),
    })),
    cdiDevices: (spec.cdiDevices ?? []).map((name) => ({ name })),
    labels: { ...spec.labels },
    annotations: { ...spec.annotations },
    logPath: spec.logPath,
    stdin: spec.stdin,
    stdinOnce: spec.stdinOnce,
    tty: spec.tty,
    ...(spec.stopSignal !== undefined && { stopSignal: signalOf(spec.stopSignal) }),
    linux: {
      resources: {
        ...linuxResources(spec.resources),
        // An OOM kill of one process kills all processes of the container.
        ...(hasUnifiedCgroups && { unified: { ...spec.resources.unified, 'memory.oom.group': '1' } }),
        hugepageLimits: Object.entries(spec.resources.hugePageLimits ?? {}).map(([pageSize, bytes]) => ({
          pageSize,
          limit: BigInt(bytes),
        })),
        cpuQuota: BigInt(spec.resources.cpuQuotaUs),
        memoryLimitInBytes: BigInt(spec.resources.memoryLimitBytes),
        oomScoreAdj: BigInt(spec.resources.oomScoreAdj),
      },
      securityContext: securityContext(spec.security, namespaces, spec.targetId),
    },
  };
}

/** Whether the host uses cgroup v2. */
const hasUnifiedCgroups = existsSync('/sys/fs/cgroup/cgroup.controllers');

/**
 * Converts resources to CRI's form. A missing CPU or memory limit becomes -1, because in an update 0 means "unchanged".
 */
export function linuxResources(resources: ContainerResources) {
  return {
    cpuPeriod: BigInt(resources.cpuPeriodUs),
    cpuQuota: BigInt(resources.cpuQuotaUs || -1),
    cpuShares: BigInt(resources.cpuShares),
    memoryLimitInBytes: BigInt(resources.memoryLimitBytes || -1),
    memorySwapLimitInBytes: BigInt(resources.memoryAndSwapBytes ?? 0),
    cpusetCpus: resources.cpus ?? '',
    ...(resources.unified && { unified: { ...resources.unified } }),
  };
}

function securityContext(security: ContainerSecurity, namespaces: NamespaceOptions, targetId: string | undefined) {
  return {
    capabilities: {
      addCapabilities: [...security.addCapabilities],
      dropCapabilities: [...security.dropCapabilities],
    },
    privileged: security.privileged,
    namespaceOptions: {
      ...namespaceOptions(namespaces),
      ...(targetId !== undefined && { pid: NamespaceMode.TARGET, targetId }),
    },
    readonlyRootfs: security.readOnlyRootFilesystem,
    noNewPrivs: security.noNewPrivileges,
    ...groups(security),
    maskedPaths: security.privileged || security.unmaskedProc ? [] : MASKED_PATHS,
    readonlyPaths: security.privileged || security.unmaskedProc ? [] : READ_ONLY_PATHS,
    ...(security.appArmor && { apparmor: appArmorProfile(security.appArmor) }),
    seccomp: seccompProfile(security.privileged ? { type: 'Unconfined' } : security.seccomp),
    ...ids(security),
    ...(security.runAsUsername !== undefined && { runAsUsername: security.runAsUsername }),
    ...seLinux(security.seLinux),
  };
}

function seccompProfile(profile: SeccompProfile) {
  if (profile.type !== 'Localhost') return { profileType: SecurityProfile_ProfileType[profile.type] };
  return { profileType: SecurityProfile_ProfileType.Localhost, localhostRef: profile.path };
}

function appArmorProfile(profile: AppArmorProfile) {
  if (profile.type !== 'Localhost') return { profileType: SecurityProfile_ProfileType[profile.type] };
  return { profileType: SecurityProfile_ProfileType.Localhost, localhostRef: profile.name };
}

/** CRI spells `SIGRTMIN+3` as `SIGRTMINPLUS3`. */
function signalOf(name: string): Signal {
  const key = name.replace('+', 'PLUS').replace('-', 'MINUS');
  return (Signal as Readonly<Record<string, Signal>>)[key] ?? Signal.RUNTIME_DEFAULT;
}

function signalName(signal: Signal): string {
  const [key = ''] = Object.entries(Signal).find(([, value]) => value === signal) ?? [];
  return key.replace('PLUS', '+').replace('MINUS', '-');
}

/** Kubernetes' defaults for `procMount: Default`, including the paths that reveal the load of other pods. */
const MASKED_PATHS = [
  '/proc/interrupts',
  ...throttleCounters(),
  '/proc/asound',
  '/proc/acpi',
  '/proc/kcore',
  '/proc/keys',
  '/proc/latency_stats',
  '/proc/timer_list',
  '/proc/timer_stats',
  '/proc/sched_debug',
  '/proc/scsi',
  '/sys/firmware',
  '/sys/devices/virtual/powercap',
];
const READ_ONLY_PATHS = ['/proc/bus', '/proc/fs', '/proc/irq', '/proc/sys', '/proc/sysrq-trigger'];

/** Returns each CPU's thermal throttle directory, if the host has them. */
function throttleCounters(): string[] {
  const folder = '/sys/devices/system/cpu';
  try {
    const processors = readdirSync(folder).filter((name) => /^cpu\d+$/.test(name));
    return processors.map((name) => `${folder}/${name}/thermal_throttle`).filter((path) => existsSync(path));
  } catch {
    return [];
  }
}
