/** Restricts a pod to the zones and region in its volumes' labels. */
import type { PersistentVolume } from '../../../api/generated/types/core-v1.ts';
import { definePlugin, finalRefusal, type Plugin } from '../../framework/plugin.ts';
import type { VolumeView } from '../volume-binding/known-volumes.ts';

const elsewhere = finalRefusal('node(s) had no available volume zone');

const zone = 'topology.kubernetes.io/zone';
const region = 'topology.kubernetes.io/region';
/** Each topology label, paired with its current equivalent. */
const topologyLabels = [
  [zone, zone],
  [region, region],
  ['failure-domain.beta.kubernetes.io/zone', zone],
  ['failure-domain.beta.kubernetes.io/region', region],
] as const;

interface Place {
  readonly label: string;
  readonly today: string;
  /** The node must match one of these values. */
  readonly values: readonly string[];
}

/**
 * Creates the VolumeZone plugin. If `volumes` is undefined, claims are ignored. Invalid claims are left for
 * VolumeBinding to report.
 */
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
      // Accept a node without any topology label, because nodes of a single-zone cluster need none.
      if (topologyLabels.every(([label]) => labels[label] === undefined)) return undefined;
      const isThere = ({ label, today, values }: Place) => values.includes(labels[label] ?? labels[today] ?? '');
      return places.every(isThere) ? undefined : elsewhere;
    },
    curedBy: ['node-changed', 'volume-changed'],
  });
}

/** Returns the zones and regions in the volume's labels. A label separates multiple zones with two underscores. */
function placesOf(volume: PersistentVolume | undefined): Place[] {
  return topologyLabels.flatMap(([label, today]) => {
    const values = volume?.metadata?.labels?.[label]?.split('__');
    return values?.every(Boolean) ? [{ label, today, values }] : [];
  });
}
