/** Describes status conditions in plain words, and classifies each as healthy or not. */
import type { Condition } from '../api/object.ts';
import { words } from './kind-names.ts';

/** The texts for the statuses True and False, keyed by type or by kind and type. */
const sentences: Readonly<Record<string, readonly [yes: string, no: string]>> = {
  'Pod.PodScheduled': ['Scheduled', 'Not scheduled'],
  'Pod.PodReadyToStartContainers': ['Sandbox and network ready', 'Sandbox and network not ready'],
  'Pod.Initialized': ['Initialized', 'Not initialized'],
  'Pod.ContainersReady': ['Containers ready', 'Containers not ready'],
  'Pod.DisruptionTarget': ['Marked for disruption', 'Not marked for disruption'],
  'Deployment.Available': ['Minimum replicas available', 'Minimum replicas unavailable'],
  'Deployment.Progressing': ['Rollout complete or progressing', 'Rollout stalled'],
  'Deployment.ReplicaFailure': ['Replica failure', 'No replica failure'],
  'Node.MemoryPressure': ['Memory pressure', 'No memory pressure'],
  'Node.DiskPressure': ['Disk pressure', 'No disk pressure'],
  'Node.PIDPressure': ['PID pressure', 'No PID pressure'],
  'Node.NetworkUnavailable': ['Network unavailable', 'Network available'],
  'CustomResourceDefinition.NamesAccepted': ['Names accepted', 'Names not accepted'],
  'CustomResourceDefinition.Established': ['Established', 'Not established'],
  'CustomResourceDefinition.StorageMigrating': ['Migration running', 'No migration running'],
  'HorizontalPodAutoscaler.ScaledToZero': ['Scaled to zero', 'Not scaled to zero'],
  'PersistentVolumeClaim.Unused': ['Not used by a pod', 'Used by a pod'],
  Ready: ['Ready', 'Not ready'],
  Complete: ['Complete', 'Not complete'],
  Failed: ['Failed', 'Not failed'],
  Suspended: ['Suspended', 'Not suspended'],
};

/** Condition types for which False is the healthy status. */
const healthyWhenFalse =
  /(Pressure|Unavailable|Failure|FailureTarget|Failed|Suspended|DisruptionTarget|Remaining|Degraded|Stalled|NonStructuralSchema)$/;

/** Conditions for which both statuses are normal. */
const neutral: ReadonlySet<string> = new Set([
  'CustomResourceDefinition.StorageMigrating',
  'DeviceTaintRule.EvictionInProgress',
  'HorizontalPodAutoscaler.ScaledToZero',
  'PersistentVolumeClaim.Unused',
  'StorageVersionMigration.Running',
]);

export interface PlainCondition {
  readonly text: string;
  readonly isGood: boolean;
  /** The condition's message, or else its reason. */
  readonly detail: string;
}

export function describeCondition(
  kind: string,
  { type, status, reason = '', message = '' }: Condition,
): PlainCondition {
  const known = sentences[`${kind}.${type}`] ?? sentences[type];
  const isTrue = status === 'True';
  const isKnown = isTrue || status === 'False';
  const text = !isKnown
    ? `${words(type)}: unknown`
    : known
      ? known[isTrue ? 0 : 1]
      : `${words(type)}: ${isTrue ? 'yes' : 'no'}`;
  const isGood = isKnown && (neutral.has(`${kind}.${type}`) || isTrue !== healthyWhenFalse.test(type));
  return { text, isGood, detail: message || reason };
}
