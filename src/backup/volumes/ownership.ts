/**
 * A repository has one owner, and every other cluster only reads it. Pure.
 *
 * A cluster's identity is `ID#EPOCH`, followed by `/RESTORE` if its state comes from a state backup. Each restore of a
 * state backup generates a new RESTORE, because the original cluster may still run. A recovery from a lost quorum
 * changes only the epoch, and inherits the repository. It may have run on a copy of a disk, so the recovered cluster
 * expires only its own backups until a take-over.
 */
import type { VolumeBackup, VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import type { Catalog } from './catalog.ts';

/** URL-encodes the cluster ID, because the identity is used in a restic tag, which must not contain a comma. */
export function identityOf(clusterId: string, epoch: number, restoreId?: string): string {
  return `${encodeURIComponent(clusterId)}#${epoch}${restoreId === undefined ? '' : `/${restoreId}`}`;
}

function parse(identity: string) {
  const [id = '', epoch, restoreId] = identity.split(/[#/]/);
  return { id, epoch: Number(epoch), restoreId };
}

export const isRestored = (identity: string): boolean => parse(identity).restoreId !== undefined;

export function isEarlierEpoch(identity: string, than: string): boolean {
  const [before, now] = [parse(identity), parse(than)];
  return before.id === now.id && before.restoreId === now.restoreId && before.epoch < now.epoch;
}

export function describeCluster(identity: string): string {
  const { id, epoch, restoreId } = parse(identity);
  return `cluster ${id} (epoch ${epoch}${restoreId === undefined ? '' : `, restore ${restoreId}`})`;
}

export interface OwnershipRequest {
  readonly cluster: string;
  /** Whether an administrator has requested a take-over. */
  readonly takeOver: boolean;
  /** The cluster wrote to this repository under a version that recorded no owner. */
  readonly wasWriting: boolean;
  /** The UIDs of the claims that have a VolumeBackup, up to `maxClaimsInOrder`. */
  readonly claims: readonly string[];
}

/** Whether the cluster writes an owner record. `isNew` means that it has just created the repository. */
export function becomesOwner(catalog: Catalog, request: OwnershipRequest, isNew: boolean): boolean {
  const { owner, formerOwners, backups } = catalog;
  if (owner?.cluster === request.cluster) return owner.isInherited && request.takeOver;
  if (request.takeOver) return true;
  // A recovered cluster that lost the repository to a take-over still has the higher epoch, but must not inherit it
  // again.
  if (owner)
    return (
      isEarlierEpoch(owner.cluster, request.cluster) && formerOwners.every((one) => one.cluster !== request.cluster)
    );
  // A restored cluster owns only a repository that it has created. It has the original cluster's settings and claims,
  // so they do not prove ownership.
  if (isRestored(request.cluster)) return isNew;
  const claims = new Set(request.claims);
  return request.wasWriting || backups.length === 0 || backups.some(({ uid }) => claims.has(uid));
}

/** @throws Error if another cluster owns the repository. A leader that predates ownership passes no `cluster`. */
export function requireOwner({ owner }: Catalog, cluster: string | undefined): void {
  if (owner && cluster !== undefined && owner.cluster !== cluster) throw new Error(readsOnly(owner.cluster));
}

export function mayWrite({ status }: VolumeBackupPolicy, cluster: string | undefined): boolean {
  return status?.owner === cluster;
}

/** Returns why the cluster takes no backups and what to do, or undefined. */
export function ownershipProblem({ status = {} }: VolumeBackupPolicy): string | undefined {
  const { cluster, owner, openedBy } = status;
  if (cluster === undefined || owner === cluster) return undefined;
  // The first maintenance run settles the ownership, or reports its own problem.
  if (openedBy !== cluster && !isRestored(cluster)) return undefined;
  return readsOnly(owner);
}

const notOwner = 'this cluster only reads the repository';

export const saysNotOwner = (problem: string): boolean => problem.includes(notOwner);

function readsOnly(owner: string | undefined): string {
  return (
    `${notOwner} and takes no backups, because the repository belongs to ` +
    `${owner ? describeCluster(owner) : 'another cluster'}. If this cluster replaces that one, run ` +
    '"trimast volume backup take-over". Otherwise run "trimast volume backup enable --to OTHER-LOCATION"'
  );
}

/**
 * Whether the claim's last successful backup is in the repository that the policy names, and is not known to be lost.
 */
export function isInRepository({ status }: VolumeBackup, policy: VolumeBackupPolicy): boolean {
  const { to = policy.spec.to, repository, firstRepository, lostSnapshots } = policy.status ?? {};
  if (status?.lastSuccessAt === undefined || to !== policy.spec.to) return false;
  if (lostSnapshots?.includes(status.snapshot ?? '')) return false;
  return (status.repository ?? firstRepository) === repository;
}

/** Whether the owner has changed since the claim's last attempt. The newest backup may then be another cluster's. */
export function hasOwnerChanged({ status }: VolumeBackup, policy: VolumeBackupPolicy): boolean {
  const { term } = policy.status ?? {};
  return term !== undefined && status?.phase !== undefined && (status.term ?? 1) !== term;
}
