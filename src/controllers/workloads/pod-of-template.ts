import type { Pod, PodTemplateSpec } from '../../api/generated/types/core-v1.ts';
import type { TypedObject } from '../../api/types.ts';

/** Builds a pod from the template, with the owner's name as `generateName`. */
export function podOfTemplate(owner: TypedObject, template: PodTemplateSpec | undefined): Pod {
  const { labels, annotations, finalizers } = template?.metadata ?? {};
  return {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: {
      generateName: `${owner.metadata!.name!}-`,
      namespace: owner.metadata?.namespace,
      labels,
      annotations,
      finalizers,
    },
    spec: template?.spec,
  };
}
