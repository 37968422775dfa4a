/** Scores a node by how much storage the pod's unbound claims would use there. Pure. */
import type { PersistentVolumeClaim } from '../../../api/generated/types/core-v1.ts';
import { parseQuantity, unitValue } from '../../../api/meta/quantity.ts';
import { claimClass, claimSize } from '../../../api/volume-binding/facts.ts';
import type { NodeInfo } from '../../types.ts';
import { type ShapePoint, shapeScore } from '../node-resources/strategies.ts';
import type { VolumeView } from './known-volumes.ts';
import type { Choice } from './pod-claims.ts';

/** The default scoring shape, which prefers the node with the most free storage. */
export const defaultShape: readonly ShapePoint[] = [
  { utilization: 0, score: 10 },
  { utilization: 100, score: 0 },
];

const sum = (amounts: readonly number[]) => amounts.reduce((total, amount) => total + amount, 0);
const requestedBytes = (claims: readonly PersistentVolumeClaim[]) =>
  sum(claims.map((one) => unitValue(claimSize(one))));

/**
 * Returns the mean score over storage classes. It rates the existing volumes if the pod gets any, and otherwise the
 * drivers' free storage.
 */
export function storageScore(
  { given, toMake }: Choice,
  node: NodeInfo,
  view: VolumeView,
  shape: readonly ShapePoint[],
) {
  const existing = [...Map.groupBy(given, ({ claim }) => claimClass(claim)).values()].map((pairs) => ({
    requested: requestedBytes(pairs.map(({ claim }) => claim)),
    capacity: sum(pairs.map(({ volume }) => unitValue(parseQuantity(String(volume.spec?.capacity?.storage ?? 0))))),
  }));
  const provisioned = [...Map.groupBy(toMake, claimClass)].flatMap(([className, claims]) => {
    const capacity = view.freeBytes(className, node);
    return capacity === undefined ? [] : [{ requested: requestedBytes(claims), capacity }];
  });
  const scores = (given.length > 0 ? existing : provisioned).map(({ requested, capacity }) =>
    shapeScore(shape, capacity > 0 ? requested / capacity : 1),
  );
  return scores.length === 0 ? 0 : Math.round(sum(scores) / scores.length);
}
