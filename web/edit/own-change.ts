/** Rebases the user's change onto the current version of the object. */
import type { KubernetesObject } from '../api/object.ts';
import { type Conflict, merge } from './merge.ts';
import { type Operation, patchBetween } from './patch.ts';
import { isRecord } from './values.ts';

export interface OwnChange {
  /** The object as it was when the user started editing. */
  readonly base: unknown;
  /** The object as the user edited it. */
  readonly mine: unknown;
}

export interface Proposal {
  /** The current and the proposed object, both without the fields that {@link editable} removes. */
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

/**
 * Removes `status`, `managedFields`, `generation` and `resourceVersion`, which change without a user's edit. The server
 * would also reject an old resourceVersion.
 */
export function editable({ status: _, ...object }: KubernetesObject): KubernetesObject {
  const { managedFields, resourceVersion, generation, ...metadata } = object.metadata as ServersMetadata;
  return { ...object, metadata };
}

type ServersMetadata = KubernetesObject['metadata'] & {
  readonly managedFields?: unknown;
  readonly generation?: unknown;
};

/** Like `editable`, for user input that may have any shape. */
function editablePart(value: unknown): unknown {
  return isRecord(value) && isRecord(value.metadata) ? editable(value as unknown as KubernetesObject) : value;
}
