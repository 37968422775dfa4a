/** What one person changed in an object, carried over to what the object is by now. */
import type { KubernetesObject } from '../api/object.ts';
import { type Conflict, merge } from './merge.ts';
import { type Operation, patchBetween } from './patch.ts';
import { isRecord } from './values.ts';

export interface OwnChange {
  /** As it was read. */
  readonly base: unknown;
  /** As it should be. */
  readonly mine: unknown;
}

export interface Proposal {
  /** Both without what nobody edits. */
  readonly before: KubernetesObject;
  readonly after: KubernetesObject;
  readonly patch: readonly Operation[];
  readonly conflicts: readonly Conflict[];
}

/** Whose value is taken where both changed the same field. */
export type Side = 'mine' | 'theirs';

export function propose(change: OwnChange, current: KubernetesObject, winner: Side = 'mine'): Proposal {
  const before = editable(current);
  const [base, mine] = [editablePart(change.base), editablePart(change.mine)];
  const { value, conflicts } = merge(base, mine, before);
  const after = winner === 'mine' ? value : merge(base, before, mine).value;
  return { before, after: after as KubernetesObject, patch: patchBetween(before, after), conflicts };
}

/** Without what controllers and the server write. A resourceVersion is no change of anybody's, and to send an old one would be refused. */
export function editable({ status: _, ...object }: KubernetesObject): KubernetesObject {
  const { managedFields, resourceVersion, generation, ...metadata } = object.metadata as ServersMetadata;
  return { ...object, metadata };
}

type ServersMetadata = KubernetesObject['metadata'] & {
  readonly managedFields?: unknown;
  readonly generation?: unknown;
};

/** What somebody has written may be anything. */
function editablePart(value: unknown): unknown {
  return isRecord(value) && isRecord(value.metadata) ? editable(value as unknown as KubernetesObject) : value;
}
