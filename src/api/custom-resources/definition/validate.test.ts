import { describe, expect, it } from 'vitest';
import { validateNewDefinition } from '../../kinds/custom-resource-definition/validate.ts';
import type { StructuralSchema } from '../schema/schema.ts';
import { definitionOf, specOf } from '../testing.ts';

const base = 'spec.validation.openAPIV3Schema';

/** Returns each validation error as `field: message`. */
function problems(schema: StructuralSchema, options = {}): string[] {
  return validateNewDefinition(definitionOf(schema, options)).map(({ field, message }) => `${field}: ${message}`);
}

const text: StructuralSchema = { type: 'string' };

describe('schema validation matches kube-apiserver 1.35', () => {
  const cases: readonly [string, StructuralSchema, readonly string[]][] = [
    ['a plain one', specOf({ a: text }), []],
    ['no type at the root', { properties: {} }, [`${base}.type: Required value: must not be empty at the root`]],
    [
      'another type at the root',
      { type: 'array', items: text },
      [`${base}.type: Invalid value: "array": must be object at the root`],
    ],
    [
      'a field without a type',
      specOf({ a: {} }),
      [`${base}.properties[spec].properties[a].type: Required value: must not be empty for specified object fields`],
    ],
    [
      'a list without items',
      specOf({ a: { type: 'array' } }),
      [`${base}.properties[spec].properties[a].items: Required value: must be specified`],
    ],
    [
      'types in logic',
      specOf({ a: { type: 'string', anyOf: [{ type: 'string' }] } }),
      [`${base}.properties[spec].properties[a].anyOf[0].type: Forbidden: must be empty to be structural`],
    ],
    [
      'an int or string',
      specOf({ a: { 'x-kubernetes-int-or-string': true, anyOf: [{ type: 'integer' }, { type: 'string' }] } }),
      [],
    ],
    [
      'a list like a map without keys',
      specOf({ a: { type: 'array', items: specOf({}), 'x-kubernetes-list-type': 'map' } }),
      [
        `${base}.properties[spec].properties[a].x-kubernetes-list-map-keys: Required value: must not be empty if x-kubernetes-list-type is map`,
      ],
    ],
    [
      'a default of another type',
      specOf({ a: { type: 'string', default: 1 } }),
      [
        `${base}.properties[spec].properties[a].default: Invalid value: "integer":  in body must be of type string: "integer"`,
      ],
    ],
    [
      'a default with unknown fields',
      specOf({ a: { type: 'object', properties: { b: text }, default: { c: 1 } } }),
      [`${base}.properties[spec].properties[a].default: Invalid value: {"c":1}: must not have unknown fields`],
    ],
    [
      'a pattern that RE2 cannot read',
      specOf({ a: { type: 'string', pattern: '(?<!x)' } }),
      [expect.stringContaining('must be a valid regular expression') as never],
    ],
    [
      'metadata beyond the name',
      { type: 'object', properties: { metadata: specOf({}) } },
      [
        `${base}.properties[metadata]: Forbidden: must not specify anything other than name and generateName, but metadata is implicitly specified`,
      ],
    ],
  ];
  for (const [name, schema, expected] of cases) it(name, () => expect(problems(schema)).toEqual(expected));

  it('rejects a schema that is nested too deeply', () => {
    const deep = Array.from({ length: 500 }).reduce<StructuralSchema>(
      (inner) => ({ type: 'object', properties: { a: inner } }),
      text,
    );
    expect(problems(deep)).toEqual([`${base}: Forbidden: schemas may not be nested more than 100 levels deep`]);
  });
});

describe('CEL rules in a CustomResourceDefinition', () => {
  const rules = (...list: object[]) =>
    specOf(
      { a: { type: 'integer' }, l: { type: 'array', items: text } },
      { 'x-kubernetes-validations': list as never },
    );
  const place = `${base}.properties[spec].x-kubernetes-validations[0]`;

  it('accepts a cheap rule that compiles', () =>
    expect(problems(rules({ rule: 'self.a > 1', message: 'too small' }))).toEqual([]));

  it('reports a compile error with its position', () => {
    expect(problems(rules({ rule: 'self.b > 1' }))).toEqual([
      `${place}.rule: Invalid value: {"Rule":"self.b \\u003e 1","Message":"","MessageExpression":"","Reason":null,"FieldPath":"","OptionalOldSelf":null}: compilation failed: ERROR: <input>:1:5: undefined field 'b'\n | self.b > 1\n | ....^`,
    ]);
  });

  it('rejects a rule whose estimated cost exceeds the budget', () => {
    const found = problems(rules({ rule: 'self.l.all(x, self.l.all(y, x == y))' }));
    expect(found[0]).toBe(
      `${place}.rule: Forbidden: estimated rule cost exceeds budget by factor of more than 100x (try simplifying the rule, or adding maxItems, maxProperties, and maxLength where arrays, maps, and strings are declared)`,
    );
    expect(found.at(-1)).toContain('estimated rule cost total for entire OpenAPIv3 schema exceeds budget');
  });

  it('accepts matches() on a URL path when called as a function, and rejects it as too expensive when called as a method', () => {
    const link = { type: 'string', maxLength: 300 };
    const withRule = (rule: string) => specOf({ a: { ...link, 'x-kubernetes-validations': [{ rule }] } });
    expect(problems(withRule("matches(url(self).getEscapedPath(), '^/v[0-9]+$')"))).toEqual([]);
    expect(problems(withRule("url(self).getEscapedPath().matches('^/v[0-9]+$')"))[0]).toContain('exceeds budget');
  });

  it('a field named like a reserved word can be used without escaping', () => {
    const rule = 'self.namespace == self.__namespace__';
    expect(
      problems(specOf({ namespace: { ...text, maxLength: 63 } }, { 'x-kubernetes-validations': [{ rule }] })),
    ).toEqual([]);
  });

  it('a rule that compares CIDRs and quantities stays within the cost budget', () => {
    const network = { type: 'string', maxLength: 48 };
    const rule = 'cidr(self) == cidr(self).masked() && quantity(self) == quantity(self)';
    expect(problems(specOf({ a: { ...network, 'x-kubernetes-validations': [{ rule }] } }))).toEqual([]);
  });

  it('rejects oldSelf in uncorrelatable lists, and optionalOldSelf without oldSelf', () => {
    const items = { type: 'string', 'x-kubernetes-validations': [{ rule: 'self == oldSelf' }] };
    expect(problems(specOf({ a: { type: 'array', maxItems: 3, items } }))).toEqual([
      `${base}.properties[spec].properties[a].items.x-kubernetes-validations[0].rule: Invalid value: "self == oldSelf": oldSelf cannot be used on the uncorrelatable portion of the schema within ${base}.properties[spec].properties[a]`,
    ]);
    expect(problems(rules({ rule: 'true', optionalOldSelf: true }))).toEqual([
      `${place}.optionalOldSelf: Invalid value: true: may not be set if oldSelf is not used in rule`,
    ]);
  });
});

it('rejects invalid columns, scale paths and selectable fields', () => {
  const options = {
    additionalPrinterColumns: [{ name: 'x', type: 'foo', jsonPath: 'a' }],
    subresources: { scale: { specReplicasPath: '.a', statusReplicasPath: '.status.r' } },
    selectableFields: [{ jsonPath: '.spec.q' }],
  };
  expect(problems(specOf({ a: text }), options)).toEqual([
    'spec.subresources.scale.specReplicasPath: Invalid value: ".a": should be a json path under .spec',
    'spec.additionalPrinterColumns[0].type: Invalid value: "foo": must be one of boolean,date,integer,number,string',
    'spec.additionalPrinterColumns[0].JSONPath: Invalid value: "a": must be a simple json path starting with .',
    'spec.selectableFields[0].jsonPath: Invalid value: ".spec.q": is an invalid path: does not refer to a valid field',
  ]);
});
