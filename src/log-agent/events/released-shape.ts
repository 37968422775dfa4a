/** Release 8b724f9 parses a text to its fields, and 21eb6bf to `{ fields, rest }`. */
import { isCompatibleWith } from '../../lib/compat-release.ts';

/**
 * Returns `parsed` with each of `flat` as a property that is not enumerable. A field named `fields` or `rest` is left
 * out. Callers of 8b724f9 that list or serialize the fields set `TRIMAST_CLI_COMPAT`, and then get only `flat`.
 */
export function inReleasedShape<Parsed extends object, Flat extends object>(parsed: Parsed, flat: Flat): Parsed & Flat {
  if (isCompatibleWith('8b724f9')) return flat as Parsed & Flat;
  for (const [name, value] of Object.entries(flat))
    if (!Object.hasOwn(parsed, name)) Object.defineProperty(parsed, name, { value, writable: true });
  return parsed as Parsed & Flat;
}
