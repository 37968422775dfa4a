/** Builds the stable identity of a StatefulSet's pods from their ordinal: name, labels, host name and claims. Pure. */
import type { ControllerRevision, StatefulSet } from '../../api/generated/types/apps-v1.ts';
import type { PersistentVolumeClaim, Pod, Volume } from '../../api/generated/types/core-v1.ts';
import { podOfTemplate } from '../workloads/pod-of-template.ts';
import { revisionHashLabel, templateOf } from '../workloads/revisions.ts';

export const podNameLabel = 'statefulset.kubernetes.io/pod-name';
const podIndexLabel = 'apps.kubernetes.io/pod-index';

/** Returns the pod's ordinal, or undefined if its name is not `SET-ORDINAL`. */
export function ordinalOf(set: StatefulSet, { metadata }: Pod): number | undefined {
  const prefix = `${set.metadata?.name}-`;
  const name = metadata?.name ?? '';
  const ordinal = name.startsWith(prefix) ? name.slice(prefix.length) : '';
  return /^(0|[1-9]\d*)$/.test(ordinal) ? Number(ordinal) : undefined;
}

/** Returns the name of the pod's ControllerRevision, from its label. */
export function revisionOf({ metadata }: Pod): string | undefined {
  return metadata?.labels?.[revisionHashLabel];
}

function claimNames(set: StatefulSet, ordinal: number): [volume: string, claim: string][] {
  return (set.spec?.volumeClaimTemplates ?? []).map(({ metadata }) => {
    const volume = metadata?.name ?? '';
    return [volume, `${volume}-${set.metadata?.name}-${ordinal}`];
  });
}

export function podFor(set: StatefulSet, ordinal: number, revision: ControllerRevision): Pod {
  const pod = podOfTemplate(set, templateOf(revision));
  const name = `${set.metadata?.name}-${ordinal}`;
  const { generateName: _, ...metadata } = pod.metadata!;
  const identity = {
    [podNameLabel]: name,
    [podIndexLabel]: String(ordinal),
    [revisionHashLabel]: revision.metadata!.name!,
  };
  const claimed = claimNames(set, ordinal).map(
    ([volume, claimName]): Volume => ({ name: volume, persistentVolumeClaim: { claimName } }),
  );
  const others = (pod.spec?.volumes ?? []).filter((volume) => !claimed.some((one) => one.name === volume.name));
  const volumes = [...claimed, ...others];
  return {
    ...pod,
    metadata: { ...metadata, name, labels: { ...metadata.labels, ...identity } },
    spec: {
      ...pod.spec!,
      hostname: name,
      ...(set.spec?.serviceName && { subdomain: set.spec.serviceName }),
      ...(volumes.length > 0 && { volumes }),
    },
  };
}

export function claimsFor(set: StatefulSet, ordinal: number): PersistentVolumeClaim[] {
  const names = claimNames(set, ordinal);
  return (set.spec?.volumeClaimTemplates ?? []).map(({ status: _, ...template }, index) => ({
    ...template,
    apiVersion: 'v1',
    kind: 'PersistentVolumeClaim',
    metadata: {
      name: names[index]![1],
      namespace: set.metadata?.namespace,
      annotations: template.metadata?.annotations,
      finalizers: template.metadata?.finalizers,
      labels: { ...template.metadata?.labels, ...set.spec?.selector.matchLabels },
    },
  }));
}

/** Whether the claim's name suggests that it belongs to this StatefulSet. */
export function mayClaim(set: StatefulSet, claimName: string): boolean {
  return claimNames(set, 0).some(([volume]) => claimName.startsWith(`${volume}-${set.metadata?.name}-`));
}
