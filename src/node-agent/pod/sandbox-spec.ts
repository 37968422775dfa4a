/** Builds the runtime's configuration for a pod's sandbox. Pure. */
import { isOneLine } from '../../api/kinds/pod/validate-names-in-files.ts';
import { type PortMapping, runtimeLabels, type SandboxSpec } from '../runtime/runtime.ts';
import { type DnsContext, podDns } from './pod-dns.ts';
import type { WantedPod } from './types.ts';
import { firstHostIdKey } from './user-ids.ts';

export interface SandboxContext extends DnsContext {
  readonly attempt: number;
  readonly logDirectory: string;
  readonly cgroupParent: string;
  readonly runtimeHandler: string;
  /** The first host ID of the pod's user namespace. If absent, the pod uses the host's user namespace. */
  readonly firstHostId?: number | undefined;
}

const MAX_HOSTNAME = 63;

export function podHostname(pod: WantedPod): string {
  const name = overrideOf(pod) || pod.spec.hostname || pod.metadata.name;
  return name.slice(0, MAX_HOSTNAME).replace(/[-.]+$/, '');
}

/**
 * Returns `hostnameOverride`, or '' if it is unset or not a single line. Earlier releases stored any text, and the
 * value is written to /etc/hosts.
 */
function overrideOf({ spec: { hostnameOverride = '' } }: WantedPod): string {
  return isOneLine(hostnameOverride) ? hostnameOverride : '';
}

/** Returns the pod's FQDN, if it has a subdomain and no `hostnameOverride`. */
export function podFqdn(pod: WantedPod, clusterDomain: string): string | undefined {
  const { subdomain } = pod.spec;
  if (!subdomain || overrideOf(pod)) return undefined;
  return `${podHostname(pod)}.${subdomain}.${pod.metadata.namespace}.svc.${clusterDomain}`;
}

export function sandboxSpec(pod: WantedPod, context: SandboxContext): SandboxSpec {
  const { namespace, name, uid } = pod.metadata;
  const { spec } = pod;
  const security = spec.securityContext ?? {};
  const containers = [...spec.containers, ...(spec.initContainers ?? [])];
  return {
    pod: { namespace, name, uid },
    attempt: context.attempt,
    hostname: (spec.setHostnameAsFQDN && podFqdn(pod, context.clusterDomain)) || podHostname(pod),
    logDirectory: context.logDirectory,
    dns: podDns(pod, context).config,
    portMappings: spec.hostNetwork ? [] : portMappings(pod),
    labels: {
      ...pod.metadata.labels,
      [runtimeLabels.podName]: name,
      [runtimeLabels.podNamespace]: namespace,
      [runtimeLabels.podUid]: uid,
    },
    annotations: sandboxAnnotations(pod, context.firstHostId),
    cgroupParent: context.cgroupParent,
    runtimeHandler: context.runtimeHandler,
    namespaces: {
      hostNetwork: spec.hostNetwork === true,
      hostPid: spec.hostPID === true,
      hostIpc: spec.hostIPC === true,
      sharePid: spec.shareProcessNamespace === true,
      firstHostId: context.firstHostId,
    },
    sysctls: Object.fromEntries((security.sysctls ?? []).map((sysctl) => [dotted(sysctl.name), sysctl.value])),
    privileged: containers.some((container) => container.securityContext?.privileged === true),
    ...(security.runAsUser !== undefined && { runAsUser: security.runAsUser }),
    ...(security.runAsUser !== undefined && security.runAsGroup !== undefined && { runAsGroup: security.runAsGroup }),
    supplementalGroups: supplementalGroups(pod),
    hasOnlyOwnGroups: hasOnlyOwnGroups(pod),
    ...(security.seLinuxOptions && { seLinux: security.seLinuxOptions }),
  };
}

/**
 * Converts a sysctl name to dotted form. If its first separator is a slash, dots are part of a component, so the two
 * characters are swapped.
 */
function dotted(sysctl: string): string {
  return /^[^.]*\//.test(sysctl) ? sysctl.replace(/[./]/g, (separator) => (separator === '.' ? '/' : '.')) : sysctl;
}

/**
 * Passes on the pod's annotations, which can configure runtimes. kubectl's last-applied annotation is dropped, because
 * it is large and useless there.
 */
function sandboxAnnotations({ metadata }: WantedPod, firstHostId: number | undefined): Record<string, string> {
  const annotations = { ...metadata.annotations };
  delete annotations['kubectl.kubernetes.io/last-applied-configuration'];
  delete annotations[firstHostIdKey];
  return firstHostId === undefined ? annotations : { ...annotations, [firstHostIdKey]: String(firstHostId) };
}

export function supplementalGroups(pod: WantedPod): number[] {
  const { fsGroup, supplementalGroups: groups = [] } = pod.spec.securityContext ?? {};
  return fsGroup === undefined ? groups : [...groups, fsGroup];
}

export function hasOnlyOwnGroups(pod: WantedPod): boolean {
  return pod.spec.securityContext?.supplementalGroupsPolicy === 'Strict';
}

export function portMappings(pod: WantedPod): PortMapping[] {
  const mappings: PortMapping[] = [];
  for (const container of pod.spec.containers) {
    for (const port of container.ports ?? []) {
      if (!port.hostPort) continue;
      mappings.push({
        protocol: (port.protocol ?? 'TCP') as PortMapping['protocol'],
        containerPort: port.containerPort,
        hostPort: port.hostPort,
        hostIp: port.hostIP ?? '',
      });
    }
  }
  return mappings;
}
