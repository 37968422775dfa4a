/**
 * What a configuration file may have, as data: from it come the checks at a start and the tables of docs/reference/configuration.md.
 * {@link FieldsOf} makes the compiler compare it with the interface that the program uses.
 */

interface About {
  /** For users; one or two sentences. */
  readonly meaning: string;
  readonly required?: true;
  /** For users; nothing where absence is a meaning of its own. */
  readonly default?: string;
  /** Only where a field beside it has this value. */
  readonly only?: { readonly field: string; readonly is: string };
}

export type Value =
  | { readonly type: 'text'; readonly values?: readonly string[] }
  /** `host:port`; IPv6 in brackets. */
  | { readonly type: 'address' }
  /** Relative to the file. `exists`: the program cannot start without it. `besides`: other values than paths. */
  | { readonly type: 'path'; readonly exists?: true; readonly besides?: RegExp }
  | { readonly type: 'number'; readonly min: number; readonly max: number }
  | { readonly type: 'boolean' }
  | { readonly type: 'list'; readonly of: Value; readonly notEmpty?: true }
  /** Names that the user chooses. */
  | { readonly type: 'map'; readonly of: Value }
  | { readonly type: 'object'; readonly fields: Fields };

export type Field = Value & About;
export type Fields = Readonly<Record<string, Field>>;

type KeysOf<T> = T extends unknown ? keyof T : never;
/** Every field of `T` and no other. */
export type FieldsOf<T> = Readonly<Record<KeysOf<T>, Field>>;

/** For numbers without a bound that means something. */
export const largest = Number.MAX_SAFE_INTEGER;

/** In a user's words. */
export function describeValue(value: Value): string {
  switch (value.type) {
    case 'text':
      return value.values ? value.values.map((one) => JSON.stringify(one)).join(' or ') : 'a text';
    case 'address':
      return 'HOST:PORT';
    case 'path':
      return 'a path';
    case 'number':
      return value.max === largest
        ? `a whole number from ${value.min} on`
        : `a whole number from ${value.min} to ${value.max}`;
    case 'boolean':
      return 'true or false';
    case 'list':
      return `a list [...]: ${describeValue(value.of)} each`;
    case 'map':
      return `an object {...} with ${describeValue(value.of)} under each name`;
    case 'object':
      return 'an object {...}';
  }
}
