/**
 * Helpers that inspect API objects. They deliberately do not reuse the product's helpers, so that a bug there cannot
 * also affect the checks.
 */
import type { Deployment, DeploymentCondition } from '../../src/api/generated/types/apps-v1.ts';
import type { Node, Pod } from '../../src/api/generated/types/core-v1.ts';
import type { TypedObject } from '../../src/api/types.ts';
import type { Change } from './history.ts';

export const pathOf = ({ metadata }: TypedObject): string =>
  metadata?.namespace ? `${metadata.namespace}/${metadata.name}` : `${metadata?.name}`;

export const uidOf = ({ metadata }: TypedObject): string => metadata!.uid!;

export const describe = (object: TypedObject): string =>
  `${object.kind} ${pathOf(object)} (${object.metadata?.uid?.slice(0, 4)})`;

export const isDeleting = ({ metadata }: TypedObject): boolean => metadata?.deletionTimestamp !== undefined;

export const hasFinalizer = ({ metadata }: TypedObject, finalizer: string): boolean =>
  metadata?.finalizers?.includes(finalizer) === true;

export const isFinished = ({ status }: Pod): boolean => status?.phase === 'Succeeded' || status?.phase === 'Failed';

export const isActive = (pod: Pod): boolean => !isDeleting(pod) && !isFinished(pod);

export const readinessOf = ({ status }: Pod | Node): string | undefined =>
  status?.conditions?.find(({ type }) => type === 'Ready')?.status;

export const isReady = (object: Pod | Node): boolean => readinessOf(object) === 'True';

export const progressOf = ({ status }: Deployment): DeploymentCondition | undefined =>
  status?.conditions?.find(({ type }) => type === 'Progressing');

export const isOwnedBy = (object: TypedObject, owner: TypedObject): boolean =>
  object.metadata?.ownerReferences?.some(({ uid }) => uid === uidOf(owner)) === true &&
  (owner.metadata?.namespace ?? object.metadata.namespace) === object.metadata.namespace;

/** Whether this write sets the object's `deletionTimestamp`, or removes an object that had none. */
export const startsDeletion = ({ before, after }: Change): boolean =>
  before !== undefined && !isDeleting(before) && (after === undefined || isDeleting(after));

/** Returns the `namespace/name` of each claim that the pod mounts. */
export const claimsOf = ({ metadata, spec }: Pod): string[] =>
  (spec?.volumes ?? []).flatMap(({ persistentVolumeClaim: claim }) =>
    claim ? [`${metadata?.namespace}/${claim.claimName}`] : [],
  );

/** Returns the number of CPUs that the pod's first container requests. */
export const cpusOf = ({ spec }: Pod): number => Number(spec?.containers[0]?.resources?.requests?.cpu ?? 0);

export const freeCpus = (node: Node, pods: readonly Pod[]): number =>
  pods
    .filter((pod) => pod.spec?.nodeName === node.metadata?.name && !isFinished(pod))
    .reduce((free, pod) => free - cpusOf(pod), Number(node.status?.allocatable?.cpu));
