/** Combines a request's label and field selectors into one predicate over objects. */
import type { ResourceDefinition } from '../api/definition.ts';
import {
  checkFieldSelector,
  type FieldTerm,
  matchesFields,
  parseFieldSelector,
  requiredName,
} from '../api/meta/field-selector.ts';
import { matchesLabels, parseLabelSelector } from '../api/meta/label-selector.ts';
import type { KubernetesObject } from '../api/types.ts';

export interface ObjectFilter {
  /** Undefined if every object matches, in which case none needs decoding. */
  readonly matches: ((object: KubernetesObject) => boolean) | undefined;
  /** The single name that the field selector requires, if any. */
  readonly name: string | undefined;
  /** Whether the selectors have no condition other than `name`. */
  readonly nameIsAll: boolean;
  /**
   * Whether the filter reads fields of a custom resource outside its metadata. These can differ between versions, so
   * the filter must see objects in the served version, not the stored one.
   */
  readonly shown: boolean;
}

export interface SelectorOptions {
  readonly labelSelector?: string | undefined;
  readonly fieldSelector?: string | undefined;
}

const isName = ({ field, negated }: FieldTerm): boolean => field === 'metadata.name' && !negated;

/** @throws ApiError BadRequest */
export function objectFilter(definition: ResourceDefinition, options: SelectorOptions): ObjectFilter {
  const labels = parseLabelSelector(options.labelSelector ?? '');
  const fields = parseFieldSelector(options.fieldSelector ?? '');
  checkFieldSelector(fields, definition);
  const all = labels.length === 0 && fields.length === 0;
  return {
    matches: all
      ? undefined
      : (object) => matchesLabels(labels, object.metadata?.labels) && matchesFields(fields, definition, object),
    name: requiredName(fields),
    nameIsAll: labels.length === 0 && fields.length <= 1 && fields.every(isName),
    shown: definition.custom !== undefined && fields.some(({ field }) => !field.startsWith('metadata.')),
  };
}
