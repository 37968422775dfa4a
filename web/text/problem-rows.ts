/** The rows of the overview's list: the cluster's problems, then those of workloads. Pure. */
import type { Problem, Severity } from '../../src/health/problem.ts';
import type { Kind } from '../api/kinds.ts';
import type { Trouble } from './troubles.ts';
import type { Place } from './workload-names.ts';

export interface ProblemRow {
  readonly label: string;
  readonly name: string;
  readonly namespace: string;
  /** The object that the row links to. Undefined for the masters and the like, which the cluster page shows. */
  readonly place: Place | undefined;
  readonly severity: Severity;
  readonly text: string;
  readonly details: readonly string[];
}

/** The kind IDs of the subjects that are API objects. A custom resource may have the same kind name as any subject. */
const kindIds: Readonly<Record<string, string>> = {
  Node: 'nodes',
  PersistentVolumeClaim: 'persistentvolumeclaims',
  Addon: 'addons.addons.trimast.io',
  HelmChart: 'helmcharts.helm.cattle.io',
  VolumeBackup: 'volumebackups.backup.trimast.io',
  VolumeBackupPolicy: 'volumebackuppolicies.backup.trimast.io',
};

export const rowKey = ({ label, namespace, name }: ProblemRow) => `${label} ${namespace} ${name}`;

/** Returns one row per subject. Its first problem is the row's text, and further ones are among its details. */
export function problemRows(
  problems: readonly Problem[],
  troubles: readonly Trouble[],
  kinds: readonly Kind[],
): ProblemRow[] {
  const rows = new Map<string, ProblemRow>();
  for (const row of [...problems.map(rowOfProblem), ...troubles.map((trouble) => rowOfTrouble(trouble, kinds))]) {
    const known = rows.get(rowKey(row));
    rows.set(
      rowKey(row),
      known ? { ...known, details: [...new Set([...known.details, row.text, ...row.details])] } : row,
    );
  }
  return [...rows.values()];
}

function rowOfProblem({ severity, subject, message, detail, remedy }: Problem): ProblemRow {
  const { kind: label, name, namespace = '' } = subject;
  const kind = kindIds[label];
  const place = kind === undefined ? undefined : { kind, namespace, name };
  return { label, name, namespace, place, severity, text: message, details: detail ? [detail, remedy] : [remedy] };
}

function rowOfTrouble({ text, details, ...place }: Trouble, kinds: readonly Kind[]): ProblemRow {
  const label = kinds.find(({ id }) => id === place.kind)?.kind ?? place.kind;
  return { label, name: place.name, namespace: place.namespace, place, severity: 'critical', text, details };
}
