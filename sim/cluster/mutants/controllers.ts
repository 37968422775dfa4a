import type { Mutant } from './mutant.ts';

export const controllerMutants: readonly Mutant[] = [
  {
    name: 'uncached-owner-is-absent',
    file: 'controllers/garbage-collector/controller.ts',
    from: 'await this.#fetch(resource, apiVersion, identity)',
    to: "'absent'",
  },
  {
    name: 'dependents-outlive-their-owner',
    file: 'controllers/garbage-collector/controller.ts',
    from: 'this.#graph.dependents(object.metadata!.uid!)',
    to: '[]',
  },
  {
    name: 'orphaning-skips-the-dependents',
    file: 'controllers/garbage-collector/plan.ts',
    within: 'return dependents.length > 0',
    from: 'dependents.length > 0',
    to: 'false',
  },
  {
    name: 'own-writes-not-awaited',
    file: 'controllers/runtime/pending-writes.ts',
    from: 'this.#informer.revision < pending.revision',
    to: 'false',
  },
  {
    name: 'controllers-delete-by-force',
    file: 'controllers/runtime/owned.ts',
    from: "{ preconditions: { uid }, propagationPolicy: 'Background' } as const",
    to: "{ preconditions: { uid }, propagationPolicy: 'Background', gracePeriodSeconds: 0 }",
  },
  {
    name: 'silent-node-counts-as-off',
    file: 'controllers/shared/lost-nodes.ts',
    from: "key === 'node.kubernetes.io/out-of-service'",
    to: "key === 'node.kubernetes.io/out-of-service' || key === 'node.kubernetes.io/unreachable'",
  },
  {
    name: 'toleration-ignored',
    file: 'controllers/node-lifecycle/taints.ts',
    from: 'addedMs + limitMs',
    to: 'addedMs',
  },
  {
    name: 'volume-attached-twice',
    file: 'controllers/volumes/attachment/plan.ts',
    from: 'missing.slice(0, attachments.length === 0 ? 1 : 0)',
    to: 'missing',
  },
  {
    name: 'mounted-volume-detached',
    file: 'controllers/volumes/attachment/plan.ts',
    from: 'node.status?.volumesInUse?.includes(volumeInUse(volume.spec!.csi!))',
    to: 'false',
  },
  {
    name: 'used-claim-released',
    file: 'controllers/storage-protection/plan.ts',
    from: 'mounts(pod, claim) || (owns(pod, claim) && !isGone)',
    to: 'false',
  },
  {
    name: 'terminating-pods-count-as-healthy',
    file: 'controllers/disruption/plan.ts',
    from: '!isDeleting(pod) && isReady(pod)',
    to: 'isReady(pod)',
  },
  {
    name: 'statefulset-keeps-surplus-pods',
    file: 'controllers/stateful-set/plan.ts',
    from: 'view.surplus.length > 0',
    to: 'view.surplus.length > 1',
  },
  {
    name: 'wanted-pod-owns-its-claim',
    file: 'controllers/stateful-set/claims.ts',
    within: '&& isSurplus &&',
    from: 'isSurplus',
    to: 'true',
  },
];
