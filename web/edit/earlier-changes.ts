/**
 * Finds recent changes to an object's editable fields, and skips versions that changed only bookkeeping such as the
 * status.
 */
import type { KubernetesObject } from '../api/object.ts';
import { editable } from './own-change.ts';
import { sameValue } from './values.ts';

export interface EarlierChange {
  readonly from: KubernetesObject;
  readonly to: KubernetesObject;
  /**
   * The latest time in the managed fields, ignoring status updates, as an estimate of when the change was made.
   * Undefined if there is none.
   */
  readonly atMs: number | undefined;
  readonly by: string;
}

const maxChanges = 5;

/**
 * Returns up to `maxChanges` of the latest changes between consecutive versions. Both the versions and the result are
 * newest first.
 */
export function earlierChanges(versions: readonly KubernetesObject[]): EarlierChange[] {
  const changes = versions.slice(1).flatMap((earlier, index) => changeBetween(earlier, versions[index]!) ?? []);
  return changes.slice(0, maxChanges);
}

/** Returns undefined if the versions differ only in what `userFields` removes, such as the status. */
function changeBetween(earlier: KubernetesObject, later: KubernetesObject): EarlierChange | undefined {
  const [from, to] = [userFields(earlier), userFields(later)];
  if (sameValue(from, to)) return undefined;
  const { managedFields = [] } = later.metadata as { managedFields?: readonly Entry[] };
  const last = managedFields
    .filter(({ subresource }) => subresource !== 'status')
    .toSorted((a, b) => (a.time ?? '').localeCompare(b.time ?? ''))
    .at(-1);
  return { from, to, atMs: last?.time ? Date.parse(last.time) : undefined, by: last?.manager ?? '' };
}

interface Entry {
  readonly manager?: string;
  readonly time?: string;
  readonly subresource?: string;
}

const controllerAnnotation = /^deployment\.kubernetes\.io\//;

function userFields(object: KubernetesObject): KubernetesObject {
  const { metadata, ...rest } = editable(object);
  const {
    resourceVersion: _,
    generation: __,
    annotations = {},
    ...kept
  } = metadata as typeof metadata & {
    generation?: number;
  };
  const own = Object.entries(annotations).filter(([name]) => !controllerAnnotation.test(name));
  return { ...rest, metadata: { ...kept, annotations: Object.fromEntries(own) } };
}
