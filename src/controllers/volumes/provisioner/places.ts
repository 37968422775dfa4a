/** Lists the locations for a new volume, in order of preference. Pure. */
import type { PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import type { StorageClass } from '../../../api/generated/types/storage-v1.ts';
import { volumeAnnotations } from '../../../api/volume-binding/facts.ts';
import type { DriverPlace } from '../drivers/drivers.ts';

/**
 * Returns the nodes to try. `places` are the nodes on which the driver is registered.
 *
 * @throws Error if none is suitable
 */
export function planPlaces(
  { metadata }: PersistentVolumeClaim,
  { allowedTopologies = [] }: StorageClass,
  places: readonly DriverPlace[],
): DriverPlace[] {
  const selected = metadata?.annotations?.[volumeAnnotations.selectedNode];
  if (selected !== undefined) {
    const own = places.find(({ node }) => node === selected);
    if (!own) throw new Error(`the driver is not registered on the claim's selected node "${selected}"`);
    // Other nodes with the same topology can serve the request too.
    const isAlike = ({ segments }: DriverPlace) => JSON.stringify(segments) === JSON.stringify(own.segments);
    return [own, ...places.filter((place) => place !== own && isAlike(place))];
  }
  const isAllowed = ({ segments }: DriverPlace) =>
    allowedTopologies.length === 0 ||
    allowedTopologies.some(({ matchLabelExpressions = [] }) =>
      matchLabelExpressions.every(({ key, values }) => values.includes(segments[key] ?? '')),
    );
  const allowed = places.filter(isAllowed);
  if (allowed.length === 0)
    throw new Error("the driver is not registered on any node in the StorageClass's allowedTopologies");
  // Rotate the list by the claim's UID, to spread concurrent claims.
  const first = [...(metadata?.uid ?? '')].reduce((sum, char) => sum + char.charCodeAt(0), 0) % allowed.length;
  return [...allowed.slice(first), ...allowed.slice(0, first)];
}
