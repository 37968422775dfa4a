/** Generates CustomResourceDefinitions with unusual schemas and rules, admission webhooks, and admission policies. */
import type { Prng } from '../../src/lib/prng.ts';
import type { Json } from './objects.ts';
import { anyJson, anyString, numbers } from './values.ts';

const rules = [
  'self.spec.n > 1',
  'has(self.spec) && self.spec.n >= oldSelf.spec.n',
  "self.metadata.name.startsWith('a')",
  'self.spec.list.all(x, self.spec.list.exists(y, y == x))',
  'self.spec.list.map(a, self.spec.list.map(b, self.spec.list.map(c, a + b + c))).size() > 0',
  "self.spec.s.matches('(a+)+$')",
  "self.spec.s.matches('(')",
  'self.spec.s.matches(self.spec.s)',
  'self.spec.n / 0 == 1',
  'self.spec.n % self.spec.n == 0',
  '9223372036854775807 + self.spec.n > 0',
  "duration(self.spec.s) > duration('1h')",
  'timestamp(self.spec.s).getFullYear() > 0',
  'quantity(self.spec.s).isGreaterThan(quantity("1"))',
  "ip(self.spec.s).family() == 4 && cidr('10.0.0.0/8').containsIP(self.spec.s)",
  "url(self.spec.s).getHost() == 'a'",
  "self.spec.s.split('').size() > 1000000",
  "'%d %s %v'.format([self.spec.n, self.spec.s, self.spec]) != ''",
  'oldSelf == self',
  'oldSelf.hasValue() ? oldSelf.value() == self : true',
  'self',
  '1',
  'self.nope',
  'true ||',
  '',
  '(',
  '('.repeat(500),
  `${'!'.repeat(2000)}true`,
  Array.from({ length: 400 }, () => 'true').join(' && '),
  '[1,2,3].sum() == 6 && [1].min() == 1 && ["a"].isSorted()',
  'optional.of(1).orValue(2) == 1 && self.?spec.?n.orValue(0) >= 0',
  "b'a' == bytes('a') && type(self) == type({})",
  "self.spec.s.lowerAscii().replace('a', 'b', -1).substring(0, 1) == ''",
  'self.spec.list.indexOf(1) == -1 && self.spec.list[-1] == 1',
  'self.spec.list[9999999]',
  "self.spec['n'] == 1.0 && 1 == 1.0",
  'double(self.spec.s) == double("NaN")',
  'int(1e300) == 1',
  "'a' in {'a': 1} && cel.bind(x, 1, x == 1)",
] as const;

export function anyRule(prng: Prng): Json {
  return {
    rule: prng.chance(0.9) ? prng.pick(rules) : anyString(prng),
    ...(prng.chance(0.3) && { message: anyString(prng) }),
    ...(prng.chance(0.3) && { messageExpression: prng.pick([...rules, "'x'", "'a' + self.spec.s", "''", "'\\n'"]) }),
    ...(prng.chance(0.2) && { reason: prng.pick(['FieldValueInvalid', 'FieldValueForbidden', 'x']) }),
    ...(prng.chance(0.2) && { fieldPath: prng.pick(['.spec', '.spec.n', '.nope', 'x', '.spec[0]', "['spec']", '']) }),
    ...(prng.chance(0.2) && { optionalOldSelf: prng.chance(0.5) }),
  };
}

function anySchema(prng: Prng, depth: number): Json {
  const type = prng.pick(['object', 'string', 'integer', 'array', 'boolean', 'number', 'object', 'object']);
  const schema: Json = { type };
  if (type === 'object' && depth < 4) {
    if (prng.chance(0.3))
      schema.additionalProperties = prng.chance(0.5) ? anySchema(prng, depth + 1) : prng.chance(0.5);
    else {
      schema.properties = Object.fromEntries(
        Array.from({ length: prng.integer(0, 3) }, () => [
          prng.pick(['a', 'n', 's', '__proto__', 'x-y', 'kind', 'if', 'self']),
          anySchema(prng, depth + 1),
        ]),
      );
    }
  }
  if (type === 'array' && prng.chance(0.9)) {
    schema.items = prng.chance(0.9) ? anySchema(prng, depth + 1) : [anySchema(prng, depth + 1)];
    if (prng.chance(0.4)) schema['x-kubernetes-list-type'] = prng.pick(['map', 'set', 'atomic', 'x']);
    if (prng.chance(0.3)) schema['x-kubernetes-list-map-keys'] = prng.pick<unknown>([['a'], [], ['nope'], 'a']);
  }
  const extra: readonly [string, () => unknown][] = [
    ['default', () => anyJson(prng)],
    ['nullable', () => prng.chance(0.5)],
    ['pattern', () => prng.pick(['^a+$', '(a+)+$', '(', '\\', '(?=a)', '\\p{Greek}', 'a{1000}{1000}', ''])],
    ['format', () => prng.pick(['date-time', 'ipv4', 'byte', 'int32', 'uuid', 'cidr', 'duration', 'x', 'password'])],
    ['enum', () => prng.pick<unknown>([[1, 2], ['a'], [], [null], 'x'])],
    ['minimum', () => prng.pick(numbers)],
    ['maximum', () => prng.pick(numbers)],
    ['exclusiveMinimum', () => true],
    ['multipleOf', () => prng.pick([0, 1, -1, 0.1, 1e-300])],
    ['minLength', () => prng.pick(numbers)],
    ['maxLength', () => prng.pick([0, 1, -1, 100])],
    ['maxItems', () => prng.pick([0, 1, -1, 100])],
    ['maxProperties', () => prng.pick([0, 1, -1, 100])],
    ['uniqueItems', () => true],
    ['required', () => prng.pick<unknown>([['a'], [], ['nope'], 'x', [''], ['metadata']])],
    ['oneOf', () => [{ required: ['a'] }, { properties: { a: { minimum: 1 } } }]],
    ['anyOf', () => [{ type: 'integer' }, { type: 'string' }]],
    ['allOf', () => [{ properties: { a: { pattern: '(' } } }]],
    ['not', () => ({ required: ['a'] })],
    ['$ref', () => '#/definitions/x'],
    ['x-kubernetes-int-or-string', () => true],
    ['x-kubernetes-preserve-unknown-fields', () => prng.chance(0.8)],
    ['x-kubernetes-embedded-resource', () => true],
    ['x-kubernetes-map-type', () => prng.pick(['atomic', 'granular', 'x'])],
    ['x-kubernetes-validations', () => Array.from({ length: prng.integer(0, 2) }, () => anyRule(prng))],
    ['title', () => anyString(prng)],
    ['description', () => anyString(prng)],
    ['type', () => prng.pick<unknown>(['', 'x', 5, null])],
  ];
  for (let i = prng.pick([0, 0, 1, 2]); i > 0; i--) {
    const [key, make] = prng.pick(extra);
    schema[key] = make();
  }
  return schema;
}

/** Generates an ordinary schema with the fields that most of {@link rules} read. */
function ordinarySchema(prng: Prng): Json {
  const spec: Json = {
    type: 'object',
    properties: {
      n: { type: 'integer', ...(prng.chance(0.3) && { default: 1 }) },
      s: { type: 'string', maxLength: 100 },
      list: { type: 'array', maxItems: 20, items: { type: 'integer' } },
      any: { 'x-kubernetes-preserve-unknown-fields': true },
      ios: { 'x-kubernetes-int-or-string': true },
      map: { type: 'object', additionalProperties: { type: 'string' } },
      keyed: {
        type: 'array',
        'x-kubernetes-list-type': 'map',
        'x-kubernetes-list-map-keys': ['k'],
        items: { type: 'object', required: ['k'], properties: { k: { type: 'string' }, v: anySchema(prng, 3) } },
      },
    },
  };
  const root: Json = {
    type: 'object',
    properties: { spec, status: { type: 'object', 'x-kubernetes-preserve-unknown-fields': true } },
  };
  if (prng.chance(0.6))
    root['x-kubernetes-validations'] = Array.from({ length: prng.integer(1, 2) }, () => anyRule(prng));
  return root;
}

const letters = ['a', 'b', 'c'];

export function anyDefinition(prng: Prng): Json {
  const letter = prng.pick(letters);
  const plural = `${letter}things`;
  const group = prng.chance(0.95)
    ? 'fuzz.example.com'
    : prng.pick(['', 'apps', 'x', 'k8s.io', 'a..b', anyString(prng)]);
  const version = (name: string, storage: boolean): Json => ({
    name,
    served: prng.chance(0.95),
    storage,
    schema: { openAPIV3Schema: prng.chance(0.7) ? ordinarySchema(prng) : { ...anySchema(prng, 0), type: 'object' } },
    ...(prng.chance(0.5) && { subresources: subresources(prng) }),
    ...(prng.chance(0.3) && { additionalPrinterColumns: columns(prng) }),
    ...(prng.chance(0.2) && {
      selectableFields: [{ jsonPath: prng.pick(['.spec.n', '.spec.s', '.metadata.name', 'x', '.spec[0]', '.']) }],
    }),
    ...(prng.chance(0.1) && { deprecated: true, deprecationWarning: anyString(prng) }),
  });
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: prng.chance(0.95) ? `${plural}.${group}` : anyString(prng) },
    spec: {
      group,
      scope: prng.pick(['Namespaced', 'Namespaced', 'Cluster', 'x']),
      names: {
        plural,
        singular: `${letter}thing`,
        kind: prng.chance(0.95) ? `${letter.toUpperCase()}Thing` : anyString(prng),
        listKind: `${letter.toUpperCase()}ThingList`,
        ...(prng.chance(0.2) && {
          shortNames: [prng.pick(['x', 'po', 'A', '', anyString(prng)])],
          categories: ['all'],
        }),
      },
      versions: prng.chance(0.6)
        ? [version('v1', true)]
        : [version('v1', true), version(prng.pick(['v2', 'v1', 'v1beta1', 'x!']), prng.chance(0.05))],
      ...(prng.chance(0.1) && { preserveUnknownFields: prng.chance(0.5) }),
      ...(prng.chance(0.1) && { conversion: conversion(prng) }),
    },
  };
}

function subresources(prng: Prng): Json {
  const path = () => prng.pick(['.spec.n', '.status.n', '.spec.s', '.spec', 'x', '.spec.list[0]', '']);
  return {
    ...(prng.chance(0.8) && { status: {} }),
    ...(prng.chance(0.5) && {
      scale: { specReplicasPath: path(), statusReplicasPath: path(), labelSelectorPath: path() },
    }),
  };
}

function columns(prng: Prng): Json[] {
  const path = () =>
    prng.pick([
      '.spec.n',
      '.spec.list[*]',
      ".spec.keyed[?(@.k=='a')].v",
      '.spec..n',
      '{.spec}',
      '',
      '.spec[',
      '.metadata.creationTimestamp',
      '..',
      ".spec['n']",
      '.spec.list[-1:]',
      '.spec.list[::0]',
      '[?(@.a>1)]',
    ]);
  return Array.from({ length: prng.integer(1, 2) }, () => ({
    name: prng.pick(['N', '', anyString(prng)]),
    type: prng.pick(['integer', 'string', 'date', 'boolean', 'number', 'x']),
    jsonPath: path(),
    ...(prng.chance(0.3) && { format: 'int32', priority: prng.pick([0, 1, -1]) }),
  }));
}

function conversion(prng: Prng): Json {
  return prng.pick<Json>([
    { strategy: 'None' },
    { strategy: 'x' },
    { strategy: 'Webhook' },
    {
      strategy: 'Webhook',
      webhook: { conversionReviewVersions: ['v1'], clientConfig: { url: 'https://127.0.0.1:1/x', caBundle: '' } },
    },
    {
      strategy: 'Webhook',
      webhook: { conversionReviewVersions: ['x'], clientConfig: { service: { name: 's', namespace: 'n', port: 0 } } },
    },
  ]);
}

/** Generates a custom object with the fields that the rules of {@link anyDefinition} read. */
export function customObject(prng: Prng): Json {
  return {
    spec: {
      ...(prng.chance(0.7) && { n: prng.pick([...numbers, 1, 2, 3]) }),
      ...(prng.chance(0.7) && { s: anyString(prng) }),
      ...(prng.chance(0.5) && { list: Array.from({ length: prng.integer(0, 20) }, () => prng.pick(numbers)) }),
      ...(prng.chance(0.3) && { any: anyJson(prng) }),
      ...(prng.chance(0.3) && { ios: prng.pick([1, '1', '50%', 1.5, null]) }),
      ...(prng.chance(0.3) && { map: { [anyString(prng)]: anyString(prng) } }),
      ...(prng.chance(0.4) && {
        keyed: [
          { k: 'a', v: anyJson(prng) },
          { k: prng.pick(['a', 'b']), v: 1 },
        ],
      }),
      ...(prng.chance(0.2) && { extra: anyJson(prng) }),
    },
    ...(prng.chance(0.2) && { status: anyJson(prng) }),
  };
}

const operations = ['CREATE', 'UPDATE', 'DELETE', 'CONNECT', '*', 'x'] as const;

function resourceRule(prng: Prng): Json {
  return {
    operations: [prng.pick(operations)],
    apiGroups: [prng.pick(['', 'apps', '*', 'x'])],
    apiVersions: [prng.pick(['v1', '*'])],
    resources: [prng.pick(['configmaps', 'configmaps/*', 'pods/exec', '*', '*/*', 'x', 'events'])],
    ...(prng.chance(0.2) && { scope: prng.pick(['Namespaced', 'Cluster', '*', 'x']) }),
  };
}

/** Webhooks and policies match only objects labeled `hooked`, so that they cannot block the whole session. */
const narrow = { matchLabels: { hooked: 'yes' } };

export function anyWebhooks(prng: Prng): Json {
  const kind = prng.pick(['ValidatingWebhookConfiguration', 'MutatingWebhookConfiguration']);
  const webhook = (): Json => ({
    name: prng.pick(['a.example.com', 'b.example.com', 'x', anyString(prng)]),
    clientConfig: prng.pick<Json>([
      { url: 'https://127.0.0.1:1/hook' },
      { url: prng.pick(['http://127.0.0.1', 'https://user@x', 'x', 'https://[::1', 'https://a/?q#f']) },
      {
        service: {
          namespace: 'default',
          name: 'a',
          path: prng.pick(['/x', 'x', '//']),
          port: prng.pick([443, 0, 70000]),
        },
      },
      {},
    ]),
    rules: Array.from({ length: prng.integer(0, 2) }, () => resourceRule(prng)),
    sideEffects: prng.pick(['None', 'NoneOnDryRun', 'Some', 'x']),
    admissionReviewVersions: prng.pick<unknown>([['v1'], ['v1beta1'], [], ['x', 'v1']]),
    failurePolicy: prng.pick(['Fail', 'Ignore', 'x']),
    timeoutSeconds: prng.pick([1, 30, 31, 0, -1]),
    objectSelector: narrow,
    ...(prng.chance(0.4) && {
      matchConditions: [
        {
          name: prng.pick(['a', '', 'A b']),
          expression: prng.chance(0.7) ? 'object.metadata.name == "a"' : prng.pick(rules),
        },
      ],
    }),
  });
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind,
    metadata: { name: prng.pick(['a', 'b']) },
    webhooks: Array.from({ length: prng.integer(0, 2) }, webhook),
  };
}

const policyRules = [
  'object.metadata.name != "z"',
  'object.spec.n > 1',
  "object == null || !has(object.data) || object.data.all(k, k != 'x')",
  'oldObject == null || object.metadata.name == oldObject.metadata.name',
  'request.userInfo.username != "" && request.operation in ["CREATE", "UPDATE", "DELETE"]',
  "authorizer.group('').resource('pods').namespace('default').check('get').allowed()",
  "authorizer.requestResource.check('x').reason() == ''",
  'namespaceObject.metadata.name == "default"',
  'params.data.a == "1"',
  'variables.v == 1',
  'variables.nope',
  ...rules,
];

export function anyPolicy(prng: Prng): Json {
  if (prng.chance(0.4)) {
    return {
      apiVersion: 'admissionregistration.k8s.io/v1',
      kind: 'ValidatingAdmissionPolicyBinding',
      metadata: { name: prng.pick(['a', 'b']) },
      spec: {
        policyName: prng.pick(['a', 'b', '']),
        validationActions: prng.pick<unknown>([['Deny'], ['Warn', 'Audit'], ['Deny', 'Warn'], [], ['x']]),
        matchResources: { objectSelector: narrow },
        ...(prng.chance(0.3) && {
          paramRef: prng.pick<Json>([
            { name: 'a', parameterNotFoundAction: 'Allow' },
            { selector: {}, parameterNotFoundAction: 'Deny' },
            {},
          ]),
        }),
      },
    };
  }
  return {
    apiVersion: 'admissionregistration.k8s.io/v1',
    kind: 'ValidatingAdmissionPolicy',
    metadata: { name: prng.pick(['a', 'b']) },
    spec: {
      failurePolicy: prng.pick(['Fail', 'Ignore', 'x']),
      matchConstraints: { resourceRules: [resourceRule(prng)], objectSelector: narrow },
      ...(prng.chance(0.3) && {
        paramKind: prng.pick<Json>([{ apiVersion: 'v1', kind: 'ConfigMap' }, { apiVersion: 'x/v1', kind: 'Nope' }, {}]),
      }),
      ...(prng.chance(0.4) && {
        variables: [{ name: prng.pick(['v', 'v', '1x']), expression: prng.pick(policyRules) }],
      }),
      ...(prng.chance(0.2) && {
        auditAnnotations: [{ key: prng.pick(['a', 'A b']), valueExpression: prng.pick([...policyRules, "'x'"]) }],
      }),
      ...(prng.chance(0.3) && { matchConditions: [{ name: 'a', expression: prng.pick(policyRules) }] }),
      validations: Array.from({ length: prng.integer(0, 2) }, () => ({
        expression: prng.pick(policyRules),
        ...(prng.chance(0.3) && { messageExpression: prng.pick(["'x' + object.metadata.name", ...policyRules]) }),
        ...(prng.chance(0.3) && { reason: prng.pick(['Forbidden', 'x']) }),
      })),
    },
  };
}
