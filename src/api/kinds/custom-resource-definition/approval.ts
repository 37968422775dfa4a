/**
 * A CustomResourceDefinition in a Kubernetes-owned group needs an annotation that links to its approval or declares it
 * unapproved.
 */
import type { CustomResourceDefinition } from '../../generated/types/apiextensions-v1.ts';

export const approvalAnnotation = 'api-approved.kubernetes.io';

const owners = ['k8s.io', 'kubernetes.io'];
const more = 'see https://github.com/kubernetes/enhancements/pull/1111';
const needed = `protected groups must have approval annotation "${approvalAnnotation}"`;

export interface Approval {
  readonly state: 'approved' | 'unapproved' | 'missing' | 'invalid';
  readonly message: string;
}

/** Returns the approval state that the annotation records, or undefined if the group needs no approval. */
export function approvalOf({ spec, metadata }: Partial<CustomResourceDefinition>): Approval | undefined {
  const group = spec?.group ?? '';
  if (!owners.some((owner) => group === owner || group.endsWith(`.${owner}`))) return undefined;
  const given = metadata?.annotations?.[approvalAnnotation];
  if (!given) return { state: 'missing', message: `${needed}, ${more}` };
  if (given.startsWith('unapproved')) return { state: 'unapproved', message: `not approved: ${JSON.stringify(given)}` };
  if (URL.parse(given)?.host) return { state: 'approved', message: `approved in ${given}` };
  return { state: 'invalid', message: `${needed} with either a URL or a reason starting with "unapproved", ${more}` };
}
