/** A `ReadWriteOncePod` claim that is in use makes every other pod that needs it unschedulable on all nodes. */
import type { ClusterView } from '../../cluster/cluster.ts';
import { definePlugin, type Plugin, refusal } from '../../framework/plugin.ts';
import type { PodInfo } from '../../types.ts';
import type { VolumeView } from '../volume-binding/known-volumes.ts';

const inUse = refusal(
  'node(s) unavailable due to PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod',
);

/** Creates the VolumeRestrictions plugin. If `volumes` is undefined, claims are ignored. */
export function volumeRestrictions(volumes: VolumeView | undefined): Plugin {
  const exclusiveOf = ({ namespace, shape }: PodInfo): readonly string[] =>
    shape.claims
      .map(({ name }) => `${namespace}/${name}`)
      .filter((key) => volumes?.claim(key)?.spec?.accessModes?.includes('ReadWriteOncePod'));

  return definePlugin<undefined>({
    name: 'VolumeRestrictions',
    preFilter(pod, cluster) {
      if (shapeHasNone(pod)) return 'skip';
      const exclusive = exclusiveOf(pod);
      return exclusive.length > 0 && isUsed(exclusive, cluster) ? { state: undefined } : 'skip';
    },
    filter: () => inUse,
    curedBy: ['pod-gone'],
    mayCure: (event, pod) => event.type === 'pod-gone' && sharesClaim(event.pod, pod),
  });
}

const shapeHasNone = ({ shape }: PodInfo) => shape.claims.length === 0;

/**
 * Whether any placed pod uses one of these claims. ReadWriteOncePod claims are rare, so scanning all pods is cheaper
 * than keeping a count for every claim.
 */
function isUsed(keys: readonly string[], cluster: ClusterView): boolean {
  return cluster.nodes.some(({ pods }) =>
    pods
      .values()
      .some(({ namespace, shape }) => shape.claims.some(({ name }) => keys.includes(`${namespace}/${name}`))),
  );
}

function sharesClaim(a: PodInfo, b: PodInfo): boolean {
  return (
    a.namespace === b.namespace && a.shape.claims.some(({ name }) => b.shape.claims.some((one) => one.name === name))
  );
}
