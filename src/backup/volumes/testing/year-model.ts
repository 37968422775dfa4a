/**
 * Models clusters that share one repository, which is a list of snapshots in memory. The real plans make every
 * decision. The model tracks which data is complete and which cluster wrote it.
 */
import type { PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import type { BackupStatus, VolumeBackup, VolumeBackupPolicy } from '../../../api/volume-backups/types.ts';
import { planBackups, type Start } from '../backup-plan.ts';
import { attemptArguments, catalogOf, labelArguments, type ResticSnapshot } from '../catalog.ts';
import { type Maintenance, maintenanceOrder, statusAfterMaintenance } from '../maintenance-plan.ts';
import { becomesOwner, requireOwner } from '../ownership.ts';
import { completionTags, failureTags, ownerTags } from '../records.ts';
import { planExpiry, removalSteps } from '../retention.ts';
import { claim, node, stored, volume } from './objects.ts';

/**
 * `partial` data has a failure record and `interrupted` data has none. The two `unverified` outcomes come from an agent
 * that writes no records.
 */
export type Outcome = 'complete' | 'failed' | 'partial' | 'interrupted' | 'unverified' | 'unverified partial';

export interface Truth {
  readonly id: string;
  readonly uid: string;
  readonly name: string;
  readonly outcome: Outcome;
  readonly writer: string;
  readonly isLive: boolean;
}

export class ModelRepository {
  snapshots: ResticSnapshot[] = [];
  /** All data that was ever written, oldest first. */
  readonly truths: Truth[] = [];
  #written = 0;

  add(nowMs: number, tags: readonly string[], hostname = 'records'): string {
    const id = (++this.#written).toString(16).padStart(8, '0');
    this.snapshots.push({ id, time: new Date(nowMs).toISOString(), tree: `tree-${id}`, hostname, tags });
    return id;
  }

  forget(ids: readonly string[]): void {
    this.snapshots = this.snapshots.filter(({ id }) => !ids.includes(id));
  }
}

/** Applies a merge patch like the leader's. The patch is not serialized, so undefined removes a field as null does. */
function merged<T extends object>(old: T | undefined, patch: object): T {
  const fields = Object.entries({ ...old, ...patch });
  return Object.fromEntries(fields.filter(([, value]) => value !== null && value !== undefined)) as T;
}

export class ModelCluster {
  identity: string;
  policy: VolumeBackupPolicy = {
    metadata: { generation: 1 },
    spec: { to: '/backups', schedule: '12h', keep: { last: 3, monthly: 2 } },
  };
  /** Keyed by the claim's name. */
  readonly backups = new Map<string, VolumeBackup>();
  /** The names of the claims that ask for `live` backups. */
  readonly live = new Set<string>();
  readonly #repository: ModelRepository;

  constructor(identity: string, repository: ModelRepository, restoredFrom?: ModelCluster) {
    this.identity = identity;
    this.#repository = repository;
    if (!restoredFrom) return;
    this.policy = restoredFrom.policy;
    this.backups = new Map(restoredFrom.backups);
  }

  createClaim(name: string, uid: string): void {
    const ownerReferences = [{ apiVersion: 'v1', kind: 'PersistentVolumeClaim', name, uid }];
    this.backups.set(name, { metadata: { namespace: 'shop', name, ownerReferences } });
  }

  claims(): PersistentVolumeClaim[] {
    return [...this.backups].map(([name, { metadata }]) => {
      const made = claim(name);
      return { ...made, metadata: { ...made.metadata, uid: metadata!.ownerReferences![0]!.uid } };
    });
  }

  change(spec: Partial<VolumeBackupPolicy['spec']>): void {
    const generation = this.policy.metadata!.generation! + 1;
    this.policy = { ...this.policy, metadata: { generation }, spec: { ...this.policy.spec, ...spec } };
  }

  /** Performs the next planned action. Returns false if nothing is due. */
  step(nowMs: number, outcomeOf: (name: string) => Outcome): boolean {
    const claims = this.claims();
    const volumeOf = (volumeName: string) => {
      const { name, uid } = claims.find(({ spec }) => spec?.volumeName === volumeName)!.metadata!;
      const made = volume(name!, 'n1');
      return { ...made, spec: { ...made.spec, claimRef: { namespace: 'shop', name, uid } } };
    };
    const plan = planBackups({
      ...{ policy: this.policy, claims, volume: volumeOf, backups: [...this.backups.values()], nodes: [node('n1')] },
      ...{ running: new Map(), isMaintaining: false, isRestoring: false, nowMs, cluster: this.identity },
    });
    if (plan.maintain) this.#maintain(plan.maintain, nowMs);
    for (const start of plan.start) this.#backUp(start, outcomeOf(start.claim.metadata!.name!), nowMs);
    return plan.maintain !== undefined || plan.start.length > 0;
  }

  #maintain(maintenance: Maintenance, nowMs: number): void {
    const repository = this.#repository;
    const order = maintenanceOrder(this.policy, maintenance, [...this.backups.values()], this.identity);
    const before = catalogOf(repository.snapshots);
    if (becomesOwner(before, order, false)) repository.add(nowMs, ownerTags(before, order.cluster, order.takeOver));
    const catalog = catalogOf(repository.snapshots);
    const owner = catalog.owner?.cluster ?? '';
    const isOwner = owner === this.identity;
    if (isOwner && order.keep) repository.forget(removalSteps(planExpiry(catalog, order)).flat());
    const done = isOwner && { isPruned: order.prune, damage: order.check === undefined ? undefined : '' };
    const report = { repositoryId: 'r', owner, term: catalog.owner?.term, ...done };
    const patch = statusAfterMaintenance(this.policy, 'n1', order, report, new Date(nowMs).toISOString());
    this.policy = { ...this.policy, status: merged(this.policy.status, patch) };
  }

  #backUp({ claim: { metadata }, backup, volume: { volumeId } }: Start, wanted: Outcome, nowMs: number): void {
    const { name = '', uid = '' } = metadata!;
    const now = new Date(nowMs).toISOString();
    const outcome = this.#upload(name, uid, wanted, nowMs);
    const result =
      outcome === 'complete' || outcome === 'unverified'
        ? { phase: 'Succeeded', lastSuccessAt: now, problem: null, failures: null }
        : { phase: 'Failed', problem: outcome, failures: (backup.status?.failures ?? 0) + 1 };
    const { term } = this.policy.status ?? {};
    const status = merged<BackupStatus>(backup.status, { ...result, term, volumeId, startedAt: now, finishedAt: now });
    this.backups.set(name, { ...backup, status });
  }

  #upload(name: string, uid: string, outcome: Outcome, nowMs: number): Outcome {
    const repository = this.#repository;
    const before = catalogOf(repository.snapshots);
    try {
      requireOwner(before, this.identity);
    } catch {
      return 'failed';
    }
    if (outcome === 'failed') return outcome;
    const [facts, attempt] = [stored(name, 0, { uid }), `attempt${repository.truths.length}`];
    const [host, ...tags] = (
      outcome.startsWith('unverified') ? labelArguments(facts) : attemptArguments(facts, attempt)
    ).map((argument) => argument.replace(/^--\w+=/, ''));
    const id = repository.add(nowMs, tags, host);
    const isLive = this.live.has(name) && !outcome.startsWith('unverified');
    repository.truths.push({ id, uid, name, outcome, writer: this.identity, isLive });
    const record = { cluster: this.identity, counter: before.lastCounter + 1, dataBytes: 1, inodes: 1 };
    if (outcome === 'partial') repository.add(nowMs, failureTags(attempt, id));
    if (outcome === 'complete')
      repository.add(
        nowMs,
        completionTags(
          { ...facts, id, attempt, tree: `tree-${id}`, takenMs: nowMs },
          { ...record, consistency: isLive ? 'live' : 'snapshot' },
        ),
      );
    return outcome;
  }
}
