/**
 * Describes the fields of a configuration file as data, which drives the startup checks and the tables in
 * docs/reference/configuration.md. {@link FieldsOf} lets the compiler check the description against the program's
 * interface.
 */

interface About {
  /** The description in the manual, one or two sentences. */
  readonly meaning: string;
  readonly required?: true;
  /** The default shown in the manual. Omit it if leaving the field out is not equivalent to any value. */
  readonly default?: string;
  /** The field applies only if the given sibling field has the given value. Otherwise `required` is ignored. */
  readonly only?: { readonly field: string; readonly is: string };
}

export type Value =
  | { readonly type: 'text'; readonly values?: readonly string[] }
  /** `host:port`; IPv6 in brackets. */
  | { readonly type: 'address' }
  /**
   * A path, resolved against the directory of the configuration file. `exists` requires it to be readable; `besides`
   * matches accepted values that are not paths.
   */
  | { readonly type: 'path'; readonly exists?: true; readonly besides?: RegExp }
  | { readonly type: 'number'; readonly min: number; readonly max: number }
  | { readonly type: 'boolean' }
  | { readonly type: 'list'; readonly of: Value; readonly notEmpty?: true }
  /** An object with user-defined keys. */
  | { readonly type: 'map'; readonly of: Value }
  | { readonly type: 'object'; readonly fields: Fields };

export type Field = Value & About;
export type Fields = Readonly<Record<string, Field>>;

type KeysOf<T> = T extends unknown ? keyof T : never;
/** A description that has an entry for every field of `T`, and no other entries. */
export type FieldsOf<T> = Readonly<Record<KeysOf<T>, Field>>;

/** The `max` of numbers that have no meaningful upper bound. */
export const largest = Number.MAX_SAFE_INTEGER;

/** Describes the expected value for an error message. */
export function describeValue(value: Value): string {
  switch (value.type) {
    case 'text':
      return value.values ? value.values.map((one) => JSON.stringify(one)).join(' or ') : 'a string';
    case 'address':
      return 'HOST:PORT';
    case 'path':
      return 'a path';
    case 'number':
      return value.max === largest
        ? `a whole number of at least ${value.min}`
        : `a whole number from ${value.min} to ${value.max}`;
    case 'boolean':
      return 'true or false';
    case 'list':
      return `a ${value.notEmpty ? 'non-empty ' : ''}list in which each item is ${describeValue(value.of)}`;
    case 'map':
      return `an object in which each value is ${describeValue(value.of)}`;
    case 'object':
      return 'an object {...}';
  }
}
