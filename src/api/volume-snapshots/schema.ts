/** Helpers for writing the schemas of CustomResourceDefinitions, such as {@link snapshotDefinitions}. */
import type { JSONSchemaProps } from '../generated/types/apiextensions-v1.ts';

type Fields = Record<string, JSONSchemaProps>;

export const text = (description: string, more: JSONSchemaProps = {}): JSONSchemaProps => ({
  type: 'string',
  description,
  ...more,
});

export const record = (description: string, properties: Fields, more: JSONSchemaProps = {}): JSONSchemaProps => ({
  type: 'object',
  description,
  properties,
  ...more,
});

/** Builds CEL validation rules from pairs of an expression and its error message. */
export const rules = (...all: readonly (readonly [rule: string, message: string])[]): JSONSchemaProps => ({
  'x-kubernetes-validations': all.map(([rule, message]) => ({ rule, message })),
});

/** An immutable string field. */
export const fixedText = (name: string, description: string): JSONSchemaProps =>
  text(description, rules(['self == oldSelf', `${name} is immutable`]));

/** Builds the rules that exactly one of two fields is set, and that it cannot be unset. */
export function eitherOf(a: string, b: string, named: string): JSONSchemaProps {
  const stays = (name: string) =>
    [`!has(oldSelf.${name}) || has(self.${name})`, `${name} is required once set`] as const;
  const either = `(has(self.${a}) && !has(self.${b})) || (!has(self.${a}) && has(self.${b}))`;
  return rules(stays(a), stays(b), [either, `exactly one of ${named} must be set`]);
}

export const error = record('The last error. It is cleared after a success.', {
  message: text('What happened.'),
  time: text('When the error occurred.', { format: 'date-time' }),
});
