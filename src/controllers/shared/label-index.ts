/**
 * An index by label that narrows down the objects that a selector may match. Only a selector without required labels
 * needs a scan of the namespace.
 */
import type { TypedObject } from '../../api/types.ts';
import type { Informer } from '../../client/informer.ts';

type Labels = Readonly<Record<string, string>> | undefined;

/** Returns the index keys for the labels, used both to index objects and to look them up. */
export function labelKeys({ metadata }: TypedObject, labels: Labels = metadata?.labels): string[] {
  return Object.entries(labels ?? {}).map(([key, value]) => `${metadata?.namespace} ${key}=${value}`);
}

/**
 * Returns a function that finds a superset of the objects in `owner`'s namespace that have all the `required` labels.
 */
export function indexByLabels<T extends TypedObject>(
  informer: Informer<T>,
): (owner: TypedObject, required: Labels) => T[] {
  informer.addIndexer('label', (object) => labelKeys(object));
  return (owner, required) => {
    const size = (key: string) => informer.countByIndex('label', key);
    const [rarest] = labelKeys(owner, required ?? {}).sort((a, b) => size(a) - size(b));
    return rarest === undefined
      ? informer.byNamespace(owner.metadata?.namespace ?? '')
      : informer.byIndex('label', rarest);
  };
}
