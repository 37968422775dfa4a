import { type ControlPlane, controlPlanePath, findControlPlane, maySeeControlPlane } from '../api/control-plane.ts';
import { seeSentAlong } from '../api/sent-along.ts';
import { listPath, useLiveObjects } from '../parts/use-live-objects.ts';
import { usePolled } from '../parts/use-polled.ts';
import { formatRoute, listOf } from '../route.ts';
import { nowMs } from '../text/now.ts';
import {
  adviseOnBackups,
  adviseOnVolume,
  backupKind,
  policyKind,
  policyProblem,
  type VolumeBackup,
  type VolumeBackupPolicy,
} from './problems.ts';

/** A row in the overview's list of problems. */
export interface ProblemRow {
  readonly label: string;
  readonly name: string;
  readonly namespace: string;
  readonly href: string;
  readonly text: string;
  readonly details: readonly string[];
}

/** The masters' status cannot be watched, so it is polled. */
const pollMs = 15_000;
const maxVolumeRows = 20;

/**
 * Returns the request paths of {@link useBackupProblems}, so that their responses can be embedded in the first view.
 */
export function backupPaths(namespace: string): string[] {
  const paths = [maySeeControlPlane() && controlPlanePath, listPath(policyKind, ''), listPath(backupKind, namespace)];
  return paths.filter((path) => typeof path === 'string');
}

export function useBackupProblems(namespace: string): {
  readonly rows: readonly ProblemRow[];
  readonly isKnown: boolean;
} {
  const ask = async () => (maySeeControlPlane() ? findControlPlane() : undefined);
  const controlPlane = usePolled(ask, pollMs, seeSentAlong<ControlPlane>(controlPlanePath)).value;
  const policies = useLiveObjects<VolumeBackupPolicy>(listPath(policyKind, ''));
  const volumes = useLiveObjects<VolumeBackup>(listPath(backupKind, namespace));
  const rows = [
    ...stateRows(controlPlane, namespace),
    ...(policies ?? []).flatMap(policyRows),
    ...volumeRows(volumes ?? [], namespace),
  ];
  return { rows, isKnown: Boolean(policies && volumes && (controlPlane || !maySeeControlPlane())) };
}

function stateRows(found: ControlPlane | undefined, namespace: string): ProblemRow[] {
  const advice = found && adviseOnBackups(found.backups, found.nowMs);
  if (advice?.tone !== 'bad') return [];
  const href = formatRoute({ page: 'cluster', namespace });
  return [
    { label: 'Backup', name: 'Cluster state', namespace: '', href, text: advice.text, details: [advice.todo ?? ''] },
  ];
}

function policyRows(policy: VolumeBackupPolicy): ProblemRow[] {
  const text = policyProblem(policy);
  const href = formatRoute({ page: 'object', kind: policyKind, namespace: '', name: policy.metadata.name });
  return text ? [{ label: 'Backup', name: 'All volumes', namespace: '', href, text, details: [] }] : [];
}

function volumeRows(volumes: readonly VolumeBackup[], shownNamespace: string): ProblemRow[] {
  const rows = volumes.flatMap((backup): ProblemRow[] => {
    const { name, namespace = '' } = backup.metadata;
    const { tone, text, todo = '' } = adviseOnVolume(backup, nowMs.value);
    const href = formatRoute({ page: 'object', kind: backupKind, namespace, name });
    return tone === 'bad' ? [{ label: 'Volume backup', name, namespace, href, text, details: [todo] }] : [];
  });
  if (rows.length <= maxVolumeRows) return rows;
  const href = formatRoute(listOf(backupKind, shownNamespace));
  const text = `${rows.length - maxVolumeRows} more with a failed or stale backup`;
  return [
    ...rows.slice(0, maxVolumeRows),
    { label: 'Volume backup', name: 'Other claims', namespace: '', href, text, details: [] },
  ];
}
