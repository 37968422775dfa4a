/**
 * Writes `src/api/generated/traefik-crds.json` from the Go types in the pinned Traefik, as conda-forge builds it:
 *
 *   node tools/addons/traefik-crds.ts PROGRAM
 *
 * The schemas have the fields and types that this Traefik decodes. They matter for availability: one stored object that
 * Traefik cannot decode makes Traefik's list of that kind fail, for all namespaces.
 */
import { writeFileSync } from 'node:fs';
import { GoTypes, goKinds } from './go-types.ts';

type Schema = Record<string, unknown>;

const group = 'traefik.io';
const kinds = [
  ...['IngressRoute', 'IngressRouteTCP', 'IngressRouteUDP', 'Middleware', 'MiddlewareTCP'],
  ...['ServersTransport', 'ServersTransportTCP', 'TLSOption', 'TLSStore', 'TraefikService'],
];
const intOrString = { anyOf: [{ type: 'integer' }, { type: 'string' }], 'x-kubernetes-int-or-string': true };
const int32 = { minimum: -(2 ** 31), maximum: 2 ** 31 - 1 };
/** The schemas of the Go types that have a custom JSON decoder, and so cannot be derived from their fields. */
const special: Readonly<Record<string, Schema>> = {
  'intstr.IntOrString': { ...intOrString, ...int32 },
  'types.Duration': { ...intOrString, pattern: '^([0-9]{1,9}|([0-9]{1,6}(\\.[0-9]+)?(ns|us|µs|ms|s|m|h)){1,2})$' },
  'v1.JSON': { 'x-kubernetes-preserve-unknown-fields': true },
};

const [program] = process.argv.slice(2);
if (!program) throw new Error('pass the path of the Traefik binary as the argument');
const types = new GoTypes(program);

function schemaOf(type: number): Schema {
  const kind = types.kind(type);
  if (kind === goKinds.pointer) return schemaOf(types.element(type));
  const known = special[types.name(type)];
  if (known) return known;
  if (kind === goKinds.bool) return { type: 'boolean' };
  if (kind === goKinds.string) return { type: 'string' };
  if (kind <= goKinds.uint64)
    return { type: 'integer', format: 'int64', ...(kind >= goKinds.uint8 - 1 && { minimum: 0 }) };
  if (kind === goKinds.float32 || kind === goKinds.float64) return { type: 'number' };
  if (kind === goKinds.slice) return { type: 'array', items: schemaOf(types.element(type)) };
  if (kind === goKinds.map) return { type: 'object', additionalProperties: schemaOf(types.element(type)) };
  if (kind !== goKinds.struct) throw new Error(`cannot derive a schema for the Go type ${types.name(type)}`);
  const properties = types.fields(type).flatMap((field): [string, unknown][] => {
    const name = /json:"([^",]*)/.exec(field.tag)?.[1];
    if (name === '-') return [];
    if (!name && field.isEmbedded) return Object.entries(schemaOf(field.type).properties as Schema);
    if (!name)
      throw new Error(
        `${types.name(type)}.${field.name} has no JSON name: add the type to "special" in tools/addons/traefik-crds.ts`,
      );
    return [[name, schemaOf(field.type)]];
  });
  return { type: 'object', properties: Object.fromEntries(properties) };
}

const structs = types.findStructs(kinds.map((kind) => `v1alpha1.${kind}`));
const definitions = kinds.map((kind) => {
  const spec = types.fields(structs.get(`v1alpha1.${kind}`)!).find(({ name }) => name === 'Spec')!;
  const [text, singular] = [{ type: 'string' }, kind.toLowerCase()];
  const properties = { apiVersion: text, kind: text, metadata: { type: 'object' }, spec: schemaOf(spec.type) };
  const openAPIV3Schema = { type: 'object', required: ['metadata', 'spec'], properties };
  return {
    apiVersion: 'apiextensions.k8s.io/v1',
    kind: 'CustomResourceDefinition',
    metadata: { name: `${singular}s.${group}` },
    spec: {
      group,
      names: { kind, listKind: `${kind}List`, plural: `${singular}s`, singular },
      scope: 'Namespaced',
      versions: [{ name: 'v1alpha1', served: true, storage: true, schema: { openAPIV3Schema } }],
    },
  };
});
const credit = 'Derived from the types of Traefik. Copyright Containous SAS and Traefik Labs. MIT License.';
const target = new URL('../../src/api/generated/traefik-crds.json', import.meta.url);
writeFileSync(target, `${JSON.stringify({ credit, definitions })}\n`);
