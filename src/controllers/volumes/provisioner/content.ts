/** Resolves the initial content of a new volume: another claim's volume or a snapshot. */
import type { MessageInitShape } from '@bufbuild/protobuf';
import type {
  PersistentVolume,
  PersistentVolumeClaim,
  TypedObjectReference,
} from '../../../api/generated/types/core-v1.ts';
import { unitValue } from '../../../api/meta/quantity.ts';
import { isReason } from '../../../api/status.ts';
import { claimSize } from '../../../api/volume-binding/facts.ts';
import {
  snapshotGroup,
  snapshotNodeLabel,
  snapshotResources,
  type VolumeSnapshot,
  type VolumeSnapshotContent,
} from '../../../api/volume-snapshots/types.ts';
import type { Informer } from '../../../client/informer.ts';
import { keyOf } from '../../../client/object-cache.ts';
import type { ApiClient } from '../../../client/types.ts';
import type { VolumeContentSourceSchema } from '../../../gen/csi/v1/csi_pb.ts';
import { ControllerCan, type Drivers, nodeOfDisk } from '../drivers/drivers.ts';
import { isBoundTo, isReady } from '../snapshots/plan.ts';

export interface VolumeContent {
  readonly source: MessageInitShape<typeof VolumeContentSourceSchema>;
  /** The capability that the driver needs for this source. */
  readonly ability: ControllerCan;
  /**
   * The node whose disk holds the source, which is the only node that can create the volume. Undefined means any node.
   */
  readonly node: string | undefined;
}

/** Thrown while the source snapshot is not ready. The claim is requeued when it becomes ready. */
export class ContentNotReady extends Error {}

export interface ContentSources {
  readonly client: Pick<ApiClient, 'get'>;
  readonly claims: Pick<Informer<PersistentVolumeClaim>, 'get'>;
  readonly volumes: Pick<Informer<PersistentVolume>, 'get'>;
  readonly drivers: Pick<Drivers, 'placesOf'>;
}

const modeChange = 'snapshot.storage.kubernetes.io/allow-volume-mode-change';

export function sourceOf({ spec }: PersistentVolumeClaim): TypedObjectReference | undefined {
  return spec?.dataSourceRef ?? spec?.dataSource;
}

/**
 * Returns the source of the new volume's content, or undefined if the volume starts empty.
 *
 * @throws ContentNotReady if the source snapshot is not ready yet, or Error if the source is missing or unsuitable
 */
export async function contentOf(
  claim: PersistentVolumeClaim,
  driver: string,
  sources: ContentSources,
): Promise<VolumeContent | undefined> {
  const source = sourceOf(claim);
  if (!source) return undefined;
  const { kind, name, apiGroup, namespace = claim.metadata?.namespace } = source;
  if (namespace === claim.metadata?.namespace) {
    if (kind === 'PersistentVolumeClaim' && !apiGroup) return copyOf(`${namespace}/${name}`, driver, sources);
    if (kind === 'VolumeSnapshot' && apiGroup === snapshotGroup) return restored(claim, name, driver, sources);
  }
  throw new Error(
    `cannot provision a volume from this ${kind}: the data source must be a PersistentVolumeClaim or VolumeSnapshot in the claim's namespace`,
  );
}

function copyOf(key: string, driver: string, { claims, volumes, drivers }: ContentSources): VolumeContent {
  const name = key.slice(key.indexOf('/') + 1);
  const original = claims.get(key);
  const volume = volumes.get(original?.spec?.volumeName ?? '');
  const csi = volume?.spec?.csi;
  if (original?.status?.phase !== 'Bound' || !csi)
    throw new Error(`cannot clone claim "${name}": it does not exist or is not bound to a CSI volume`);
  if (csi.driver !== driver)
    throw new Error(`cannot clone claim "${name}": its volume belongs to another driver, "${csi.driver}"`);
  return {
    source: { type: { case: 'volume', value: { volumeId: csi.volumeHandle } } },
    ability: ControllerCan.CLONE_VOLUME,
    node: nodeOfDisk(drivers.placesOf(volume)),
  };
}

async function restored(
  claim: PersistentVolumeClaim,
  name: string,
  driver: string,
  { client }: ContentSources,
): Promise<VolumeContent> {
  const { namespace } = claim.metadata!;
  const get = <T>(found: Promise<T>) =>
    found.catch((error: unknown) => {
      if (isReason(error, 'NotFound')) throw new Error(`error getting snapshot ${name} from api server`);
      throw error;
    });
  const snapshot = await get(client.get<VolumeSnapshot>(snapshotResources.snapshots, { namespace, name }));
  if (snapshot.metadata?.deletionTimestamp) throw new Error(`snapshot "${name}" is currently being deleted`);
  const contentName = snapshot.status?.boundVolumeSnapshotContentName;
  if (!isReady(snapshot) || !contentName) throw new ContentNotReady(`snapshot "${name}" is not ready to be used`);
  const content = await get(client.get<VolumeSnapshotContent>(snapshotResources.contents, { name: contentName }));
  if (!isBoundTo(content, snapshot))
    throw new Error(`snapshot "${name}" names a VolumeSnapshotContent that is not bound to it`);
  const problem = misfitOf(claim, content, driver);
  if (problem !== undefined) throw new Error(`snapshot "${name}" ${problem}`);
  return {
    source: { type: { case: 'snapshot', value: { snapshotId: content.status!.snapshotHandle! } } },
    ability: ControllerCan.CREATE_DELETE_SNAPSHOT,
    node: content.metadata?.labels?.[snapshotNodeLabel],
  };
}

function misfitOf(
  claim: PersistentVolumeClaim,
  { metadata, spec, status }: VolumeSnapshotContent,
  driver: string,
): string | undefined {
  if (!status?.snapshotHandle) return 'has no snapshot handle in its VolumeSnapshotContent';
  if (spec.driver !== driver) return `belongs to driver "${spec.driver}", but the claim's class uses "${driver}"`;
  const bytes = unitValue(claimSize(claim));
  if (bytes < (status.restoreSize ?? 0))
    return `needs ${status.restoreSize} bytes, but the claim requests only ${bytes}`;
  const { volumeMode = 'Filesystem' } = claim.spec ?? {};
  const isOther = spec.sourceVolumeMode !== undefined && spec.sourceVolumeMode !== volumeMode;
  if (isOther && metadata?.annotations?.[modeChange] !== 'true')
    return `was taken from a volume with volumeMode ${spec.sourceVolumeMode}, but the claim requests ${volumeMode}`;
  return undefined;
}

/**
 * Reports snapshots that become ready. It starts watching only when a claim waits for one, because the kind may not be
 * served earlier.
 */
export class SnapshotsToCome {
  readonly #informer: () => Informer<VolumeSnapshot>;
  readonly #isThere: (snapshot: string) => void;
  #isFollowing = false;

  constructor(informer: () => Informer<VolumeSnapshot>, isThere: (snapshot: string) => void) {
    this.#informer = informer;
    this.#isThere = isThere;
  }

  follow(): void {
    if (this.#isFollowing) return;
    this.#isFollowing = true;
    const look = (snapshot: VolumeSnapshot) => {
      if (isReady(snapshot)) this.#isThere(keyOf(snapshot));
    };
    this.#informer().addHandler({ add: look, update: look });
  }
}
