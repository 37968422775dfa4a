/** PUT to `namespaces/NAME/finalize`: changes only spec.finalizers and metadata.finalizers. */
import type { KubernetesObject } from '../../api/types.ts';

/** Modifies `object` in place so that only its finalizers differ from `old`, a private copy of the stored namespace. */
export function prepareFinalize(object: KubernetesObject, old: KubernetesObject): void {
  const wanted = (object.spec as { finalizers?: string[] } | undefined)?.finalizers;
  const metadataFinalizers = object.metadata?.finalizers;
  for (const field of Object.keys(object)) delete object[field];
  Object.assign(object, old);
  delete object.metadata?.resourceVersion;
  if (object.metadata) {
    if (metadataFinalizers === undefined) delete object.metadata.finalizers;
    else object.metadata.finalizers = metadataFinalizers;
  }
  const { finalizers: _, ...spec } = (old.spec ?? {}) as { finalizers?: string[] };
  object.spec = wanted === undefined || wanted.length === 0 ? spec : { ...spec, finalizers: wanted };
}
