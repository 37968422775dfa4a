/** Describes what keeps a deleted object from being removed. Pure. */
import type { Namespace, Pod } from '../../api/generated/types/core-v1.ts';
import type { TypedObject } from '../../api/types.ts';
import { cellText } from './print-table.ts';

/** Returns one line for each reason. `label` names the object. */
export function deletionBlockers(label: string, object: TypedObject): string[] {
  const { finalizers = [], deletionGracePeriodSeconds } = object.metadata ?? {};
  const lines = finalizers.length > 0 ? [`${label} has the finalizers ${finalizers.join(', ')}`] : [];
  if (object.apiVersion === 'v1' && object.kind === 'Pod' && deletionGracePeriodSeconds) {
    lines.push(
      `${label} stays until the agent of node ${(object as Pod).spec?.nodeName} has stopped it ` +
        `(grace period: ${deletionGracePeriodSeconds} s); if that node is powered off, use --force`,
    );
  }
  if (object.apiVersion === 'v1' && object.kind === 'Namespace') {
    const remaining = (object as Namespace).status?.conditions?.filter(({ status }) => status === 'True') ?? [];
    lines.push(`${label} stays until its objects are gone`, ...remaining.map(({ message }) => `${label}: ${message}`));
  }
  return lines.map(cellText);
}
