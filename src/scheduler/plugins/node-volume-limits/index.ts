/** Enforces each CSI driver's volume limit from CSINode, and refuses nodes that lack a required driver. */

import { claimClass } from '../../../api/volume-binding/facts.ts';
import { definePlugin, finalRefusal, type Plugin, type Refusal, refusal } from '../../framework/plugin.ts';
import type { NodeInfo, PodInfo } from '../../types.ts';
import type { VolumeView } from '../volume-binding/known-volumes.ts';

const full = refusal('node(s) exceed max volume count');

/** The volume IDs, by driver. */
type Volumes = Map<string, Set<string>>;

interface Wanted {
  readonly volumes: Volumes;
  /** The refusal for each missing driver, shared by all nodes that lack it. */
  readonly missing: ReadonlyMap<string, Refusal>;
}

/** Creates the NodeVolumeLimits plugin. If `view` is undefined, claims are ignored. */
export function nodeVolumeLimits(view: VolumeView | undefined): Plugin {
  return definePlugin<Wanted>({
    name: 'NodeVolumeLimits',
    preFilter(pod) {
      if (!view || pod.shape.claims.length === 0) return 'skip';
      const volumes = addVolumes(new Map(), pod, view);
      const missing = new Map(
        [...volumes.keys()].map((driver) => [
          driver,
          finalRefusal(`${driver} CSI driver is not installed on the node`),
        ]),
      );
      return volumes.size > 0 ? { state: { volumes, missing } } : 'skip';
    },
    filter(_pod, node, { volumes: wanted, missing }) {
      for (const [driver, lacking] of missing) if (view?.lacksDriver(node.name, driver)) return lacking;
      const limits = [...wanted.keys()].flatMap((driver) => {
        const limit = view?.volumeLimit(node.name, driver);
        return limit === undefined ? [] : [{ driver, limit }];
      });
      if (limits.length === 0) return undefined;
      const there = volumesOn(node, view!);
      const isOver = limits.some(({ driver, limit }) => {
        const all = new Set([...(there.get(driver) ?? []), ...wanted.get(driver)!]);
        return all.size > limit;
      });
      return isOver ? full : undefined;
    },
    curedBy: ['pod-gone', 'volume-changed', 'node-changed'],
  });
}

function volumesOn({ pods }: NodeInfo, view: VolumeView): Volumes {
  const found: Volumes = new Map();
  for (const pod of pods.values()) if (pod.shape.claims.length > 0) addVolumes(found, pod, view);
  return found;
}

/** Adds the pod's volumes to `found`. A volume that is not provisioned yet is identified by its claim. */
function addVolumes(found: Volumes, { namespace, shape }: PodInfo, view: VolumeView): Volumes {
  for (const { name } of shape.claims) {
    const key = `${namespace}/${name}`;
    const claim = view.claim(key);
    if (!claim) continue;
    const volume = claim.spec?.volumeName ? view.volume(claim.spec.volumeName) : undefined;
    const driver = volume ? volume.spec?.csi?.driver : view.storageClass(claimClass(claim))?.provisioner;
    if (driver === undefined) continue;
    const known = found.get(driver) ?? new Set();
    found.set(driver, known.add(volume?.spec?.csi?.volumeHandle ?? `claim ${key}`));
  }
  return found;
}
