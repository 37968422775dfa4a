/**
 * The agent's own check of what the API refuses, because an earlier release may have stored such a pod. What would give
 * a container more of the host keeps it from starting. What would only corrupt a file is left out. Pure.
 */
import type { Container } from '../../api/generated/types/core-v1.ts';
import { validateVolumeFiles } from '../../api/kinds/pod/validate-files.ts';
import { isOneLine } from '../../api/kinds/pod/validate-names-in-files.ts';
import type { WantedPod } from './types.ts';

/** Devices are checked where their paths are known, in `PodStorage.devices`. @throws Error */
export function checkHostAccess({ spec }: WantedPod, { securityContext: own, volumeMounts }: Container): void {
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
  const shared = volumeMounts?.find(({ mountPropagation }) => mountPropagation === 'Bidirectional');
  if (shared && !own?.privileged)
    throw new Error(`the container must be privileged to mount volume "${shared.name}" with Bidirectional propagation`);
}

/** One message for each value that the agent ignores. `podDns` reports those of resolv.conf. */
export function ignoredFields({ spec }: WantedPod): string[] {
  const names = [spec.hostnameOverride ?? '', ...(spec.hostAliases ?? []).flatMap(({ hostnames = [] }) => hostnames)];
  const modes = (spec.volumes ?? [])
    .flatMap((volume, index) => validateVolumeFiles(volume, `spec.volumes[${index}]`))
    .filter(({ field }) => /mode$/i.test(field));
  return [
    ...names
      .filter((name) => !isOneLine(name))
      .map((name) => `Host name ${JSON.stringify(name)} is ignored: it contains control characters`),
    ...modes.map(({ field }) => `Only the permission bits (0777) of ${field} are applied`),
  ];
}
