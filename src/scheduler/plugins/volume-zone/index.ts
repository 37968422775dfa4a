/** A volume that says by labels in which zones or region it lies is of use only there. */
import type { PersistentVolume } from '../../../api/generated/types/core-v1.ts';
import { definePlugin, finalRefusal, type Plugin } from '../../framework/plugin.ts';
import type { VolumeView } from '../volume-binding/known-volumes.ts';

const elsewhere = finalRefusal('node(s) had no available volume zone');

const zone = 'topology.kubernetes.io/zone';
const region = 'topology.kubernetes.io/region';
/** Each label, and the one of today that means the same. */
const topologyLabels = [
  [zone, zone],
  [region, region],
  ['failure-domain.beta.kubernetes.io/zone', zone],
  ['failure-domain.beta.kubernetes.io/region', region],
] as const;

interface Place {
  readonly label: string;
  readonly today: string;
  /** Any of them will do. */
  readonly values: readonly string[];
}

/** `volumes`: absent: nobody looks at claims. What is wrong with a claim is for VolumeBinding to say. */
export function volumeZone(volumes: VolumeView | undefined): Plugin {
  return definePlugin<readonly Place[]>({
    name: 'VolumeZone',
    preFilter({ namespace, shape }) {
      if (!volumes || shape.claims.length === 0) return 'skip';
      const places = shape.claims.flatMap(({ name }) => {
        const volumeName = volumes.claim(`${namespace}/${name}`)?.spec?.volumeName;
        return placesOf(volumeName ? volumes.volume(volumeName) : undefined);
      });
      return places.length > 0 ? { state: places } : 'skip';
    },
    filter(_pod, { labels }, places) {
      // Nodes of a cluster with one zone need not say which.
      if (topologyLabels.every(([label]) => labels[label] === undefined)) return undefined;
      const isThere = ({ label, today, values }: Place) => values.includes(labels[label] ?? labels[today] ?? '');
      return places.every(isThere) ? undefined : elsewhere;
    },
    curedBy: ['node-changed', 'volume-changed'],
  });
}

/** Several zones are written with two underscores between them. */
function placesOf(volume: PersistentVolume | undefined): Place[] {
  return topologyLabels.flatMap(([label, today]) => {
    const values = volume?.metadata?.labels?.[label]?.split('__');
    return values?.every(Boolean) ? [{ label, today, values }] : [];
  });
}
