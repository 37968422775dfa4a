/**
 * iSCSI volumes, inline and as PersistentVolumes. A volume is a raw block device or a file system. An empty disk is
 * formatted if it is to be mounted writable. The node needs open-iscsi.
 */
import { stat, writeFile } from 'node:fs/promises';
import { basename } from 'node:path';
import type { ISCSIPersistentVolumeSource, ISCSIVolumeSource } from '../../../../api/generated/types/core-v1.ts';
import { MissingObjectError } from '../../../pod/env.ts';
import type { WantedPod } from '../../../pod/types.ts';
import { formatIfEmpty } from '../../format.ts';
import type { Mounter } from '../../mounts.ts';
import type { SeLinux } from '../../selinux/host.ts';
import { contextOptions, mountLabel } from '../../selinux/labels.ts';
import { isShown } from '../../shown.ts';
import { type SecretName, type Texts, textsOf } from '../../volume-secret.ts';
import { mountForPod } from '../for-pod.ts';
import { DEFAULT_FILE_SYSTEM } from '../local.ts';
import type { PersistentSource } from '../persistent.ts';
import type { VolumeSource } from '../source.ts';
import { type DeviceFolders, diskOf } from './disk.ts';
import { type Command, Initiator } from './initiator.ts';
import { Logins } from './logins.ts';
import { targetOf } from './target.ts';

export interface IscsiOptions {
  readonly mounter: Mounter;
  /** Contains the directories of all pods. */
  readonly podsRoot: string;
  /** Reads a PersistentVolume's Secret. @throws Error when it is missing, or the node may not read it */
  readonly secret: (name: SecretName) => Promise<Texts>;
  readonly seLinux?: SeLinux | undefined;
  readonly iscsiadm?: Command | undefined;
  readonly machine?: Machine | undefined;
}

export interface Machine extends DeviceFolders {
  readonly hasMultipath: () => Promise<boolean>;
}

interface Wanted {
  readonly iscsi: ISCSIVolumeSource | ISCSIPersistentVolumeSource;
  readonly secret: Texts;
  readonly pod: WantedPod;
  readonly place: string;
  readonly isDevice: boolean;
  readonly isReadOnly: boolean;
  readonly mountOptions: readonly string[];
}

export function iscsiSources(options: IscsiOptions): { inline: VolumeSource; persistent: PersistentSource } {
  const { mounter, podsRoot, seLinux, iscsiadm, machine = thisMachine } = options;
  const logins = new Logins(podsRoot, new Initiator(iscsiadm), machine.sys, machine.hasMultipath);

  async function show({ iscsi, secret, pod, place, isDevice, isReadOnly, mountOptions }: Wanted): Promise<void> {
    const target = targetOf(iscsi, secret);
    const { logins: ways, isShared } = await logins.use(pod.metadata.uid, basename(place), target);
    const disk = await diskOf(machine, target, ways);
    if (isDevice) {
      // A bind mount instead of a symlink, because after a reboot the device name may belong to another disk.
      await writeFile(place, '', { mode: 0o600 });
      await mounter.mount({ type: 'bind', source: disk, target: place, options: [] });
      return;
    }
    const type = iscsi.fsType || DEFAULT_FILE_SYSTEM;
    const diskId = `${iscsi.iqn.toLowerCase()} ${iscsi.lun ?? 0}`;
    if (!isReadOnly) await formatIfEmpty(disk, type, { isForOneNode: true, diskId });
    const mount = (at: string, options: readonly string[]) =>
      mounter.mount({ type, source: disk, target: at, options }).catch((error: Error) => {
        // `mount` reports "already mounted" when ext4's multi-mount protection (MMP) finds the disk in use on another
        // node.
        if (isShared || !error.message.includes('already mounted')) throw error;
        const what = `LUN ${target.lun} of iSCSI target "${target.name}"`;
        throw new Error(`${what} is in use on another node: the pods that use it there must stop first`, {
          cause: error,
        });
      });
    await mountForPod(mounter, podsRoot, { pod, place, isReadOnly }, async (at) => {
      if (!isReadOnly) return mount(at, mountOptions);
      await mount(at, [...mountOptions, 'ro']).catch((error) => {
        // If another pod uses the disk, retries without `ro`: that pod may have it mounted writable, and the kernel
        // requires the same mode for both. This pod's container mounts are still read-only.
        if (!isShared) throw error;
        return mount(at, mountOptions);
      });
    });
  }

  return {
    inline: {
      handles: ({ iscsi }) => iscsi !== undefined,
      isWritable: ({ iscsi }) => iscsi?.readOnly !== true,
      usesPodDisk: () => false,
      outlivesPod: true,
      async prepare({ pod, volume, place, objects }) {
        if (await isShown(mounter, place)) return;
        const iscsi = volume.iscsi!;
        const name = iscsi.secretRef?.name;
        const secret = name ? objects.secret(name) : {};
        if (!secret) throw new MissingObjectError(`secret "${name}" not found`);
        const isReadOnly = iscsi.readOnly === true;
        await show({ iscsi, secret: textsOf(secret), pod, place, isDevice: false, isReadOnly, mountOptions: [] });
      },
      release: (podUid) => logins.release(podUid),
    },
    persistent: {
      handles: ({ iscsi }) => iscsi !== undefined,
      async show({ spec, pod, place, isDevice, isReadOnly }) {
        const iscsi = spec.iscsi!;
        const { secretRef, readOnly } = iscsi;
        const namespace = secretRef?.namespace || pod.metadata.namespace;
        const secret = secretRef?.name ? await options.secret({ name: secretRef.name, namespace }) : {};
        const label = seLinux && !isDevice ? mountLabel(pod, basename(place), seLinux.fileContext) : undefined;
        // The kernel refuses a second mount of the disk with another context.
        const mountOptions = [...(spec.mountOptions ?? []), ...contextOptions(label)];
        await show({ iscsi, secret, pod, place, isDevice, isReadOnly: isReadOnly || readOnly === true, mountOptions });
      },
    },
  };
}

const thisMachine: Machine = {
  sys: '/sys',
  dev: '/dev',
  hasMultipath: async () => (await stat('/run/multipathd.pid').catch(() => undefined)) !== undefined,
};
