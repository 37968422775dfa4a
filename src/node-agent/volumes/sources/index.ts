/** All kinds of volumes that a node can provide. */
import type { Volume } from '../../../api/generated/types/core-v1.ts';
import type { MemoryFolder } from '../memory-folder.ts';
import type { Mounter } from '../mounts.ts';
import type { Projections } from '../projections/index.ts';
import type { SeLinux } from '../selinux/host.ts';
import type { VolumeState } from '../volume-state.ts';
import { claimSource } from './claim.ts';
import { emptyDirSource } from './empty-dir.ts';
import { filesSource } from './files.ts';
import { hostPathSource, type OnNode, persistentHostPath } from './host-path.ts';
import { imageSource, type MountImage } from './image.ts';
import { type IscsiOptions, iscsiSources } from './iscsi/index.ts';
import { persistentLocal } from './local.ts';
import { nfsSource, persistentNfs } from './nfs.ts';
import type { PersistentSource } from './persistent.ts';
import type { VolumeSource } from './source.ts';

export interface SourceOptions {
  readonly mounter: Mounter;
  readonly memory: MemoryFolder;
  readonly mountImage: MountImage | undefined;
  /** Contains the directories of all pods. */
  readonly podsRoot: string;
  /** Maps the host paths in manifests to real paths. Default: unchanged. */
  readonly onNode?: OnNode | undefined;
  /** If absent, CSI volumes are not supported. */
  readonly drivers?: DriverVolumes | undefined;
  readonly projections?: Projections | undefined;
  readonly seLinux?: SeLinux | undefined;
  readonly mayMount?: ((podUid: string) => void) | undefined;
  /** Reads a Secret that a PersistentVolume refers to. If absent, no Secrets are available. */
  readonly volumeSecret?: IscsiOptions['secret'] | undefined;
}

/** The volumes of CSI drivers, both persistent and inline. */
export interface DriverVolumes {
  readonly persistent: PersistentSource;
  readonly inline: VolumeSource;
  /** Called for every pod, even one without CSI volumes. */
  addPod?(podUid: string): Promise<void>;
  /** Where backup agents look for the pod's emptyDir volumes. */
  emptyDirsOf?(podUid: string): string;
  /**
   * Returns the usage and health of a volume, by its name in the pod. Undefined if no driver reports them.
   * @throws Error when the call to the driver fails
   */
  state(podUid: string, volume: string): Promise<VolumeState | undefined>;
}

export function volumeSources({
  mounter,
  memory,
  mountImage,
  podsRoot,
  onNode = (path) => path,
  drivers,
  projections,
  seLinux,
  mayMount,
  volumeSecret: secret = async () => ({}),
}: SourceOptions): readonly VolumeSource[] {
  const iscsi = iscsiSources({ mounter, podsRoot, secret, seLinux });
  const persistent = [
    persistentLocal(mounter, podsRoot),
    persistentHostPath(onNode),
    persistentNfs(mounter),
    iscsi.persistent,
  ];
  return [
    emptyDirSource(mounter, drivers?.emptyDirsOf?.bind(drivers)),
    filesSource(memory, projections),
    hostPathSource(onNode),
    imageSource(mounter, mountImage),
    nfsSource(mounter),
    iscsi.inline,
    ...(drivers ? [drivers.inline] : []),
    claimSource(mounter, [...persistent, ...(drivers ? [drivers.persistent] : [])], mayMount),
  ];
}

/** @throws Error for an unsupported kind of volume */
export function sourceOf(sources: readonly VolumeSource[], volume: Volume): VolumeSource {
  const source = sources.find((one) => one.handles(volume));
  if (source) return source;
  const kind = Object.keys(volume).find((field) => field !== 'name');
  const advice = kind === undefined ? '' : `: ${kind} is not supported, use a CSI driver or an init container`;
  throw new Error(`volume "${volume.name}" is of a kind that this node cannot provide${advice}`);
}
