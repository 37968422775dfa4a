/**
 * Decides when the repository is maintained, builds the node's instructions (`MaintenanceOrder`), and derives the
 * policy's status from the node's report. Pure.
 */
import type { Node } from '../../api/generated/types/core-v1.ts';
import type { PolicyStatus, Retention, VolumeBackup, VolumeBackupPolicy } from '../../api/volume-backups/types.ts';
import { canHoldVolumes } from './local-volume.ts';
import { isInRepository, isRestored, mayWrite, type OwnershipRequest, saysNotOwner } from './ownership.ts';
import { saysFull } from './restic.ts';
import type { ExpiryRules } from './retention.ts';
import { hourMs, pastMs, retryMs } from './times.ts';

const checkEveryMs = 24 * hourMs;
/** Keeps a job below the agent's request size limit. */
export const maxClaimsInOrder = 10_000;
const masterLabel = 'node-role.kubernetes.io/control-plane';

export interface Maintenance {
  readonly node: string;
  readonly mayCreate: boolean;
  readonly expire: boolean;
  readonly prune: boolean;
  /** Whether to verify a part of the stored data. */
  readonly check?: true | undefined;
}

export interface MaintenanceOrder extends OwnershipRequest, ExpiryRules {
  readonly prune: boolean;
  /** The number of earlier checks, which selects the part to read, or `all`. Absent if no check is due. */
  readonly check?: number | 'all' | undefined;
  /** The short IDs of backups that the repository must have. */
  readonly expected?: readonly string[] | undefined;
}

/** The result of a maintenance job. An agent that predates completion records sets none of the fields. */
export interface MaintenanceReport {
  /** restic's ID of the repository. */
  readonly repositoryId?: string | undefined;
  /** The identity of the repository's owner; empty if it has none. */
  readonly owner?: string | undefined;
  /** The term of the owner record, which increases with each new owner record: see `catalog.ts`. */
  readonly term?: number | undefined;
  readonly isInherited?: boolean | undefined;
  /** Describes the damage. Empty if a check ran and found none. */
  readonly damage?: string | undefined;
  /** The short IDs of the newest backups whose data has vanished. */
  readonly lostSnapshots?: readonly string[] | undefined;
  /** The lost snapshots whose records are gone too, so that only the cluster knows of them. */
  readonly missingSnapshots?: readonly string[] | undefined;
  /**
   * Lists the backups whose data is gone and whose claims are not named in the `MaintenanceOrder`. Empty if there are
   * none.
   */
  readonly removed?: string | undefined;
  readonly isPruned?: boolean | undefined;
  readonly problem?: string | undefined;
}

interface World {
  readonly backups: readonly VolumeBackup[];
  readonly nodes: readonly Node[];
  readonly isRestoring: boolean;
  readonly nowMs: number;
  readonly cluster?: string | undefined;
}

const isReady = ({ metadata, status }: VolumeBackupPolicy) => status?.readyGeneration === metadata?.generation;
const keepText = ({ last, daily = 0, weekly = 0, monthly = 0 }: Retention) => [last, daily, weekly, monthly].join();

/** A check and a prune are due daily, and after a change of the settings. */
function checkAtMs({ metadata, status = {} }: VolumeBackupPolicy, nowMs: number): number {
  if ((status.checkedGeneration ?? metadata?.generation) !== metadata?.generation) return 0;
  return pastMs(status.damage ? status.damageSeenAt : status.prunedAt, nowMs) + checkEveryMs;
}

function endedSince({ status }: VolumeBackupPolicy, { backups, nowMs }: World): VolumeBackup[] {
  const lastMs = pastMs(status?.finishedAt, nowMs);
  return backups.filter((one) => one.status?.phase !== 'Running' && pastMs(one.status?.finishedAt, nowMs) > lastMs);
}

/**
 * Returns when maintenance is due. `holders` are the nodes with volumes to back up. `isFirst` means that maintenance
 * runs before due backups.
 */
export function maintenanceDue(policy: VolumeBackupPolicy, world: World, holders: ReadonlySet<string>) {
  const { metadata, status = {} } = policy;
  const { isRestoring, nowMs, cluster } = world;
  const first = (atMs: number) => ({ isFirst: true, atMs });
  if (status.node !== undefined || status.observedGeneration !== metadata?.generation) return first(0);
  const lastMs = pastMs(status.finishedAt, nowMs);
  if (status.problem !== undefined) return first(status.failures ? lastMs + retryMs(status.failures) : 0);
  if (status.openedBy !== cluster) return first(0);
  // Postpones routine maintenance during restores and while no node has a volume to back up. A job carries the
  // repository's credentials, which a node without volumes should not receive every day.
  if (isRestoring || holders.size === 0) return first(Number.POSITIVE_INFINITY);
  const canCheck = mayWrite(policy, cluster) && status.outdatedNode === undefined;
  const atMs = canCheck ? checkAtMs(policy, nowMs) : lastMs + hourMs;
  if (atMs <= nowMs) return first(atMs);
  const ended = endedSince(policy, world);
  // Maintenance runs first if a backup found the repository full or owned by another cluster, because other backups
  // would fail for the same reason.
  const isFirst = ended.some(({ status: { problem = '' } = {} }) => saysFull(problem) || saysNotOwner(problem));
  return { isFirst, atMs: ended.length > 0 ? 0 : atMs };
}

/** Returns undefined if no node can run the maintenance. */
export function planMaintenance(
  policy: VolumeBackupPolicy,
  world: World,
  holders: ReadonlySet<string>,
): Maintenance | undefined {
  const node = chooseNode(policy.status ?? {}, world.nodes, holders);
  if (node === undefined) return undefined;
  const expire = isReady(policy) && !world.isRestoring;
  const isCheckDue = expire && checkAtMs(policy, world.nowMs) <= world.nowMs;
  // A full repository triggers a prune, because a backup that ran out of space leaves data that no snapshot uses.
  const isFull = endedSince(policy, world).some(({ status }) => saysFull(status?.problem ?? ''));
  const prune = isCheckDue || (expire && isFull);
  return { node, mayCreate: !isReady(policy), expire, prune, check: isCheckDue || undefined };
}

function chooseNode(status: PolicyStatus, nodes: readonly Node[], holders: ReadonlySet<string>): string | undefined {
  const ready = nodes.filter(canHoldVolumes).map(({ metadata }) => metadata!);
  if (ready.some(({ name }) => name === status.node)) return status.node;
  const [withVolumes, masters] = [
    ready.filter(({ name }) => holders.has(name!)),
    ready.filter(({ labels }) => labels?.[masterLabel] !== undefined),
  ];
  const names = ([withVolumes, masters].find(({ length }) => length > 0) ?? ready).map(({ name }) => name!).sort();
  // Rotates to the next node after each failure, and after each report from an outdated agent.
  return names[((status.failures ?? 0) + (status.outdatedAnswers ?? 0)) % names.length];
}

export function maintenanceOrder(
  policy: VolumeBackupPolicy,
  { expire, prune, check }: Maintenance,
  backups: readonly VolumeBackup[],
  cluster: string,
): MaintenanceOrder {
  const { spec, status = {} } = policy;
  const uidOf = ({ metadata }: VolumeBackup) => metadata?.ownerReferences?.[0]?.uid ?? '';
  // A changed retention also applies to claims whose backups fail, because an administrator may have lowered it to free
  // space in a full repository.
  const isNewKeep = (status.appliedKeep ?? keepText(spec.keep)) !== keepText(spec.keep);
  const spared = backups.filter(({ status: of }) => of?.verifyProblem || (of?.problem && !isNewKeep)).map(uidOf);
  // Removes nothing from a damaged repository unless this run checks it again, because an old backup may be the only
  // intact one.
  const mayRemove = expire && (check === true || !status.damage);
  const mayExpire = mayRemove && spared.length <= maxClaimsInOrder;
  return {
    cluster,
    takeOver: spec.takeOver?.cluster === cluster && spec.takeOver.requestedAt !== status.observedTakeOver,
    wasWriting: isReady(policy) && status.openedBy === undefined,
    claims: backups.slice(0, maxClaimsInOrder).map(uidOf),
    keep: mayExpire ? spec.keep : undefined,
    spared: mayExpire ? spared : [],
    prune: prune && mayRemove,
    check: check && (status.damage ? 'all' : (status.checks ?? 0)),
    expected: mayWrite(policy, cluster) ? expectedSnapshots(policy, backups).slice(0, maxClaimsInOrder) : [],
  };
}

/**
 * Returns the backups that the repository must hold: each idle claim's newest backup from the current term, and backups
 * that were found missing. Missing backups stay expected until an administrator runs `enable` again.
 */
function expectedSnapshots(policy: VolumeBackupPolicy, backups: readonly VolumeBackup[]): string[] {
  const { term, checkedRequest, missingSnapshots = [] } = policy.status ?? {};
  // Only backups from the current owner's term are expected, because another owner may have expired earlier ones.
  const newest = backups
    .filter((one) => one.status?.phase !== 'Running' && isInRepository(one, policy))
    .flatMap(({ status }) => (term !== undefined && status?.successTerm === term && status.snapshot) || []);
  return [...(checkedRequest === policy.spec.requestedAt ? missingSnapshots : []), ...newest];
}

type StatusPatch = { readonly [K in keyof PolicyStatus]?: PolicyStatus[K] | null };

/** Returns a merge patch for the policy's status, in which null removes a field. */
export function statusAfterMaintenance(
  policy: VolumeBackupPolicy,
  node: string,
  order: MaintenanceOrder,
  report: MaintenanceReport,
  now: string,
): StatusPatch {
  const { metadata, spec, status = {} } = policy;
  const { problem, damage, isPruned, lostSnapshots, missingSnapshots, removed } = report;
  const end = {
    ...{ observedGeneration: metadata?.generation, node: null, finishedAt: now },
    ...{ problem: problem ?? null, failures: problem ? (status.failures ?? 0) + 1 : null },
    // A take-over request is tried only once. Otherwise it could later seize a repository that it was not meant for.
    observedTakeOver: spec.takeOver?.requestedAt,
  };
  if (problem && report.owner === undefined) return end;
  const opened = openedStatus(policy, node, order, report);
  const isOther = status.repository !== undefined && status.repository !== opened.repository;
  const isExpired = order.keep !== undefined && report.owner === order.cluster && !problem && !damage;
  return {
    ...{ ...end, ...opened, readyGeneration: metadata?.generation },
    appliedKeep: (!isExpired && status.appliedKeep) || keepText(spec.keep),
    checkedGeneration: (damage === undefined ? status.checkedGeneration : undefined) ?? metadata?.generation,
    // `prunedAt` schedules the daily check, so only a prune together with a clean check advances it.
    prunedAt: isPruned && damage === '' ? now : (status.prunedAt ?? now),
    ...(isOther && { damage: null, damageSeenAt: null, checkedAt: null, lostSnapshots: null }),
    ...((isOther || damage !== undefined) && {
      missingSnapshots: missingSnapshots ?? null,
      checkedRequest: spec.requestedAt ?? null,
    }),
    ...((isOther || removed !== undefined) && { removed: removed || null }),
    // `lostSnapshots` is kept after `damage` is cleared, because the affected claims have no backup until their next
    // one succeeds.
    ...(lostSnapshots && { lostSnapshots }),
    ...(damage === '' && { damage: null, damageSeenAt: null, checkedAt: now, checks: (status.checks ?? 0) + 1 }),
    ...(damage && { damage, damageSeenAt: now }),
  };
}

/** Returns the status fields that identify the opened repository and its owner. */
function openedStatus(
  { spec, status = {} }: VolumeBackupPolicy,
  node: string,
  { cluster }: MaintenanceOrder,
  { owner, repositoryId, term, isInherited }: MaintenanceReport,
): StatusPatch {
  const isSamePlace = status.to === spec.to;
  const unnamed = (isSamePlace && status.repository) || spec.to;
  const repository = repositoryId === undefined ? unnamed : `${repositoryId.slice(0, 16)}@${spec.to}`;
  const opened = { openedBy: cluster, to: spec.to, repository, firstRepository: status.firstRepository ?? repository };
  if (owner !== undefined) return { ...opened, owner, term, isInherited: isInherited || null, outdatedNode: null };
  // An outdated agent cannot read the owner record, so the cluster is assumed to be the owner and backups continue
  // during an upgrade. A restored cluster gets no such assumption.
  const assumed = isRestored(cluster) ? '' : cluster;
  return {
    ...{ ...opened, owner: isSamePlace && status.openedBy === cluster ? status.owner : assumed },
    ...{ outdatedNode: node, outdatedAnswers: (status.outdatedAnswers ?? 0) + 1 },
  };
}
