/** Selects the default among classes such as StorageClasses, by their annotations. */
import type { TypedObject } from '../types.ts';

const storageAnnotations = [
  'storageclass.kubernetes.io/is-default-class',
  'storageclass.beta.kubernetes.io/is-default-class',
];

export const defaultStorageClassOf = (classes: readonly TypedObject[]) => defaultOf(classes, storageAnnotations);

/** Returns the name of the newest class marked as default. Ties go to the first by name. */
export function defaultOf(classes: readonly TypedObject[], annotations: readonly string[]): string | undefined {
  const defaults = classes.filter(({ metadata }) =>
    annotations.some((annotation) => metadata?.annotations?.[annotation] === 'true'),
  );
  const age = ({ metadata }: TypedObject) => Date.parse(metadata?.creationTimestamp ?? '') || 0;
  const name = ({ metadata }: TypedObject) => metadata?.name ?? '';
  const [newest] = defaults.sort((a, b) => age(b) - age(a) || (name(a) < name(b) ? -1 : 1));
  return newest?.metadata?.name;
}
