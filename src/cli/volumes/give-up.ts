/**
 * Gives up the volumes of a permanently lost node, or those that a reachable node no longer has. Their claims are
 * recreated, so that their pods start elsewhere with empty volumes. Each step is safe to repeat after an interruption.
 */
import type { PersistentVolume, PersistentVolumeClaim, Pod } from '../../api/generated/types/core-v1.ts';
import { isReason } from '../../api/status.ts';
import { type GroupVersionResource, resources, type TypedObject } from '../../api/types.ts';
import { volumeAnnotations } from '../../api/volume-binding/facts.ts';
import { homeOf, homeOn } from '../../api/volume-binding/home.ts';
import { dataProblemOf } from '../../api/volume-binding/inventory.ts';
import {
  snapshotNodeLabel,
  snapshotResources,
  type VolumeSnapshot,
  type VolumeSnapshotContent,
} from '../../api/volume-snapshots/types.ts';
import type { HttpClient } from '../../client/http-client.ts';
import { keyOf } from '../../client/object-cache.ts';
import { CliError } from '../cli-error.ts';
import { usersOf, type VolumeFacts } from './facts.ts';
import { untilGone } from './until-gone.ts';

const endTimeoutMs = 60_000;
const retained = { spec: { persistentVolumeReclaimPolicy: 'Retain' } };
/** Holds a `SavedClaim` on a volume, so that a later run can recreate a claim that an interrupted run has deleted. */
const savedClaimAnnotation = 'volume.trimast.io/given-up-claim';
/** A larger claim is saved without its annotations, because those of the volume are limited to 256 KiB. */
const maxSavedBytes = 128 * 1024;

interface SavedClaim {
  /** The UID of the deleted claim. */
  readonly uid: string | undefined;
  readonly replacement: PersistentVolumeClaim;
}

export interface Loss {
  readonly node: string;
  /** Whether the node is Ready. If so, only the volumes that it reports missing are lost. */
  readonly isReachable?: boolean;
  readonly volumes: readonly PersistentVolume[];
  readonly claims: readonly PersistentVolumeClaim[];
  /** The replacements for claims that an interrupted run has deleted and not recreated. */
  readonly pendingClaims?: readonly PersistentVolumeClaim[];
  /** The pods on the node that use the claims, and so block their deletion. */
  readonly pods: readonly Pod[];
  readonly snapshots: readonly VolumeSnapshot[];
  readonly contents: readonly VolumeSnapshotContent[];
}

/** Returns the volumes and snapshots on the node's disks, with the claims and pods that use the volumes. Pure. */
export function planLoss(node: string, facts: VolumeFacts): Loss {
  const volumes = facts.volumes.filter((volume) => homeOf(volume, facts.nodes)?.node === node);
  const names = new Set(volumes.map(({ metadata }) => metadata?.name));
  const claims = facts.claims.filter(({ spec }) => names.has(spec?.volumeName));
  const contents = facts.contents.filter(({ metadata }) => metadata?.labels?.[snapshotNodeLabel] === node);
  const bound = new Set(contents.map(({ metadata }) => metadata?.name));
  const existing = new Set(facts.claims.map((claim) => keyOf(claim)));
  return {
    node,
    volumes,
    claims,
    pendingClaims: volumes.flatMap(savedClaimOf).filter((claim) => !existing.has(keyOf(claim))),
    pods: facts.pods.filter(
      (pod) => pod.spec?.nodeName === node && claims.some((claim) => usersOf(claim, [pod]).length > 0),
    ),
    snapshots: facts.snapshots.filter(({ status }) => bound.has(status?.boundVolumeSnapshotContentName)),
    contents,
  };
}

/**
 * Returns what may be given up: everything on a lost node, or only the volumes whose data a reachable node reports
 * missing. Pure.
 */
export function planGiveUp(node: string, facts: VolumeFacts): Loss {
  if (homeOn(node, facts.nodes).problem) return planLoss(node, facts);
  const volumes = facts.volumes.filter((volume) => dataProblemOf(volume) === 'DataMissing');
  return { ...planLoss(node, { ...facts, volumes, contents: [] }), isReachable: true };
}

/** Returns a claim with the same request and no data source. Pure. */
export function claimAnew({ metadata, spec }: PersistentVolumeClaim): PersistentVolumeClaim {
  const own: ReadonlySet<string> = new Set(Object.values(volumeAnnotations));
  const annotations = Object.entries(metadata?.annotations ?? {}).filter(([key]) => !own.has(key));
  const { volumeName: _, dataSource: _source, dataSourceRef: _ref, ...wanted } = spec ?? {};
  return {
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: {
      namespace: metadata?.namespace,
      name: metadata!.name!,
      labels: metadata?.labels,
      annotations: Object.fromEntries(annotations),
      ownerReferences: metadata?.ownerReferences,
    },
    spec: wanted,
  };
}

function savedClaimText(claim: PersistentVolumeClaim): string {
  const textOf = (source: PersistentVolumeClaim) =>
    JSON.stringify({ uid: claim.metadata?.uid, replacement: claimAnew(source) } satisfies SavedClaim);
  const whole = textOf(claim);
  if (Buffer.byteLength(whole) <= maxSavedBytes) return whole;
  return textOf({ ...claim, metadata: { ...claim.metadata, annotations: {} } });
}

/** Returns the replacement saved on the volume, unless the volume no longer refers to the claim that it replaces. */
export function savedClaimOf({ metadata, spec }: PersistentVolume): PersistentVolumeClaim[] {
  const text = metadata?.annotations?.[savedClaimAnnotation];
  if (text === undefined) return [];
  try {
    const { uid, replacement } = JSON.parse(text) as SavedClaim;
    if (typeof uid !== 'string' || uid === '') throw new Error('the saved claim has no UID');
    if (uid !== spec?.claimRef?.uid) return [];
    const { namespace, name } = replacement.metadata ?? {};
    if (!name || name !== spec.claimRef.name || namespace !== spec.claimRef.namespace)
      throw new Error('the saved claim does not match the claimRef');
    return [claimAnew(replacement)];
  } catch {
    throw new CliError(`volume "${metadata?.name}": the annotation ${savedClaimAnnotation} is malformed: remove it`);
  }
}

export async function giveUp(client: HttpClient, loss: Loss, tell: (line: string) => void): Promise<void> {
  const { claims, pods, volumes, snapshots, contents, pendingClaims = [] } = loss;
  for (const claim of pendingClaims) await recreate(client, claim, tell);
  // Sets the reclaim policy to Retain, so that data that reappears later is kept as an orphaned volume. The same patch
  // saves the claim's replacement on the volume.
  for (const volume of volumes) {
    const claim = claims.find(({ spec }) => spec?.volumeName === volume.metadata?.name);
    const saved = claim ? { annotations: { [savedClaimAnnotation]: savedClaimText(claim) } } : {};
    await patch(client, resources.persistentVolumes, volume, saved, retained);
  }
  // Claims are deleted first, so that replacement pods do not bind to the old ones.
  for (const claim of claims) await remove(client, resources.persistentVolumeClaims, claim);
  for (const pod of pods) await remove(client, resources.pods, pod, loss.isReachable ? undefined : 0);
  for (const snapshot of snapshots) await remove(client, snapshotResources.snapshots, snapshot);
  // The finalizers are removed, because the driver can no longer reach the data.
  for (const content of contents) await forget(client, snapshotResources.contents, content);
  for (const claim of claims) {
    const held = await untilGone(client, resources.persistentVolumeClaims, claim, endTimeoutMs);
    if (held)
      throw new CliError(
        `claim "${keyOf(claim)}" is still being deleted, blocked by its finalizers (${held.metadata?.finalizers?.join(', ')}). Resolve that, then run this command again`,
      );
    await recreate(client, claimAnew(claim), tell);
  }
  for (const volume of volumes) await forget(client, resources.persistentVolumes, volume);
}

async function recreate(client: HttpClient, claim: PersistentVolumeClaim, tell: (line: string) => void): Promise<void> {
  const outcome = await client.create(resources.persistentVolumeClaims, claim).then(
    () => 'made anew, empty',
    (error: unknown) => {
      // The claim was already recreated, usually by its pods' controller.
      if (isReason(error, 'AlreadyExists')) return 'is there anew, empty';
      if (isReason(error, 'NotFound')) return 'not recreated, because its namespace no longer exists';
      throw error;
    },
  );
  tell(`${keyOf(claim)}: ${outcome}`);
}

async function remove(
  client: HttpClient,
  resource: GroupVersionResource,
  { metadata }: TypedObject,
  gracePeriodSeconds?: number,
): Promise<void> {
  const { namespace, name = '', uid } = metadata!;
  try {
    await client.delete(resource, { namespace, name }, { gracePeriodSeconds, preconditions: { uid } });
  } catch (error) {
    // The object is gone, or has been replaced by another of the same name.
    if (!isReason(error, 'NotFound') && !isReason(error, 'Conflict')) throw error;
  }
}

/** Deletes the object and removes its finalizers. */
async function forget(client: HttpClient, resource: GroupVersionResource, object: TypedObject): Promise<void> {
  await remove(client, resource, object);
  await patch(client, resource, object, { finalizers: null });
}

/** Merge-patches a cluster-scoped object. Does nothing if the object is gone or replaced. */
async function patch(
  client: HttpClient,
  resource: GroupVersionResource,
  object: TypedObject,
  metadata: object,
  rest: object = {},
): Promise<void> {
  const { name = '', uid } = object.metadata!;
  try {
    await client.patch(resource, { name }, 'merge', { ...rest, metadata: { uid, ...metadata } });
  } catch (error) {
    if (!isReason(error, 'NotFound') && !isReason(error, 'Conflict')) throw error;
  }
}
