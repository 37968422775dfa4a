/** Decides how a volume gets a pod's SELinux label: by the mount option `context`, or by relabeling its files. Pure. */
import { allContainers, type WantedPod } from '../../pod/types.ts';

/** These values become part of a mount option, so they must not be able to close its quotes. */
const USER = /^\w+$/;
const LEVEL = /^[\w.,:-]+$/;

/**
 * Returns the label for the volume's `context` mount option, or an empty string if its files are to be relabeled
 * instead. Files are relabeled with `seLinuxChangePolicy: Recursive`, and when no level is set, because the runtime
 * then chooses a random level.
 * @param fileContext The policy's label for files of containers, `user:role:type:level`.
 * @throws Error if the containers that mount the volume need different labels, or a label is malformed
 */
export function mountLabel(pod: WantedPod, volume: string, fileContext: string): string {
  const { seLinuxOptions, seLinuxChangePolicy } = pod.spec.securityContext ?? {};
  if (seLinuxChangePolicy === 'Recursive') return '';
  const [defaultUser = '', role, type] = fileContext.split(':');
  const labels = allContainers(pod)
    .filter(({ volumeMounts }) => volumeMounts?.some(({ name }) => name === volume))
    .map(({ securityContext }) => {
      const { user, level } = securityContext?.seLinuxOptions ?? seLinuxOptions ?? {};
      if (!level) return '';
      const label = `${user || defaultUser}:${role}:${type}:${level}`;
      if (!USER.test(user || defaultUser) || !LEVEL.test(level))
        throw new Error(`seLinuxOptions give volume "${volume}" the invalid label ${JSON.stringify(label)}`);
      return label;
    });
  const distinct = [...new Set(labels)];
  if (distinct.length <= 1) return distinct[0] ?? '';
  throw new Error(
    `volume "${volume}" is used with multiple SELinux labels (${distinct.map(describe).join(' and ')}): ` +
      'give the containers that mount it the same seLinuxOptions, or set seLinuxChangePolicy: Recursive',
  );
}

/** Returns the `context` mount option for a label. The label is quoted, because its level may contain commas. */
export function contextOptions(label: string | undefined): string[] {
  return label ? [`context="${label}"`] : [];
}

/**
 * Checks that the pod needs the label that the volume is mounted with, because a file system has one `context` for all
 * its mounts.
 * @throws Error if the labels differ
 */
export function checkSameLabel(volume: string, wanted: string, mounted: string): void {
  if (wanted === mounted) return;
  throw new Error(
    `conflicting SELinux labels of volume "${volume}": this pod needs ${describe(wanted)}, and another pod has it ` +
      `mounted with ${describe(mounted)}: give both pods the same seLinuxOptions and seLinuxChangePolicy`,
  );
}

/** Whether the file system mounted at `target` stores labels per file. `mountinfo` is /proc/PID/mountinfo. */
export function storesLabels(mountinfo: string, target: string): boolean {
  const escaped = target.replace(
    /[ \t\n\\]/g,
    (character) => `\\${character.charCodeAt(0).toString(8).padStart(3, '0')}`,
  );
  const line = mountinfo.split('\n').findLast((one) => one.split(' ')[4] === escaped);
  const [type = '', , options = ''] = line?.split(' - ')[1]?.split(' ') ?? [];
  // NFS is never relabeled, because other nodes may use the same export with other labels.
  return !type.startsWith('nfs') && options.split(',').includes('seclabel') && !/(^|,)context=/.test(options);
}

function describe(label: string): string {
  return label === '' ? 'no mount label' : `"${label}"`;
}
