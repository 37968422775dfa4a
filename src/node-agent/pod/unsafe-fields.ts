/**
 * Rechecks fields that the API rejects or only warns about, because an earlier release may have stored such a pod. An
 * unsafe value is ignored if the container can run without it, and otherwise prevents the container from starting.
 * Pure.
 */
import type { Container } from '../../api/generated/types/core-v1.ts';
import { toleratedModeErrors } from '../../api/kinds/pod/validate-files.ts';
import { asOneLine, isOneLine } from '../../api/kinds/pod/validate-names-in-files.ts';
import { allContainers, type WantedPod } from './types.ts';

/**
 * Checks the container's seccomp and AppArmor profile names. Devices are checked where their paths are known, in
 * `PodStorage.devices`. @throws Error if a name is unsafe
 */
export function checkHostAccess({ spec }: WantedPod, { securityContext: own }: Container): void {
  const path = (own?.seccompProfile ?? spec.securityContext?.seccompProfile)?.localhostProfile;
  if (path?.split('/').includes('..'))
    throw new Error(
      `seccomp profile ${JSON.stringify(path)} must be a path in the node's profile directory, without ".."`,
    );
  const appArmor = own?.appArmorProfile ?? spec.securityContext?.appArmorProfile;
  if (appArmor?.type === 'Localhost' && !isOneLine(appArmor.localhostProfile ?? ''))
    throw new Error(
      `AppArmor profile ${JSON.stringify(appArmor.localhostProfile)} must not contain control characters`,
    );
}

/**
 * Whether the container may mount file systems. Only then does it get Bidirectional propagation, because other
 * containers have no mounts to share with the host.
 */
export function mayMount({ securityContext: { privileged, capabilities } = {} }: Container): boolean {
  return privileged === true || (capabilities?.add ?? []).some((name) => /^(ALL|(CAP_)?SYS_ADMIN)$/i.test(name));
}

/**
 * Returns one message for each host name, file mode and mount propagation that the agent does not apply as written.
 * `podDns` reports the ignored resolv.conf values.
 */
export function ignoredFields(pod: WantedPod): string[] {
  const { hostnameOverride = '', hostAliases = [], volumes = [] } = pod.spec;
  const names = [
    ...(isOneLine(hostnameOverride) ? [] : [hostnameOverride]),
    ...hostAliases.flatMap(({ hostnames = [] }) => hostnames.filter((name) => asOneLine(name).length === 0)),
  ];
  const modes = volumes.flatMap((volume, index) => toleratedModeErrors(volume, `spec.volumes[${index}]`));
  const unshared = allContainers(pod).filter(
    (one) => !mayMount(one) && one.volumeMounts?.some(({ mountPropagation }) => mountPropagation === 'Bidirectional'),
  );
  return [
    ...names.map((name) => `Host name ${JSON.stringify(name)} is ignored: it contains control characters`),
    ...modes.map(({ field }) => `Only the permission bits (0777) of ${field} are applied`),
    ...unshared.map(
      ({ name }) =>
        `Container "${name}" gets HostToContainer mount propagation: Bidirectional requires privileged or SYS_ADMIN`,
    ),
  ];
}
