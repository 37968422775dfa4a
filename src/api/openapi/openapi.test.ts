import { describe, expect, test } from 'vitest';
import { createKindRegistry } from '../registry.ts';
import { builtInSchemas } from '../schema/schema.ts';
import { createOpenApi } from './document.ts';
import { servedSchemas } from './served-schemas.ts';

interface Operation {
  readonly parameters: readonly { name: string }[];
  readonly requestBody?: { readonly content: object };
  readonly 'x-kubernetes-group-version-kind': {
    readonly group: string;
    readonly version: string;
    readonly kind: string;
  };
}

interface Document {
  readonly paths: Record<string, Record<string, Operation>>;
  readonly components: { readonly schemas: Record<string, object> };
}

const registry = createKindRegistry({ mutatingAdmissionPolicies: true });
const openApi = createOpenApi(builtInSchemas(), registry.definitions, 'v1.37.0');
const index = openApi.index() as { paths: Record<string, { serverRelativeURL: string }> };
const read = (path: string) => JSON.parse(openApi.document(path)!.bytes.toString()) as Document;

test("the index lists served group-versions with the document's hash in the URL, and an unserved one has no document", () => {
  expect(Object.keys(index.paths)).toContain('api/v1');
  expect(Object.keys(index.paths)).toContain('apis/apps/v1');
  const { hash } = openApi.document('apis/apps/v1')!;
  expect(index.paths['apis/apps/v1']).toEqual({ serverRelativeURL: `/openapi/v3/apis/apps/v1?hash=${hash}` });
  expect(openApi.document('apis/example.com/v1')).toBeUndefined();
});

describe.each(Object.keys(index.paths))('%s', (path) => {
  const document = read(path);

  test('every reference resolves', () => {
    const references = [...JSON.stringify(document).matchAll(/"#\/components\/schemas\/([^"]+)"/g)].map(
      (match) => match[1]!,
    );
    expect(references.length).toBeGreaterThan(0);
    for (const reference of references) expect(document.components.schemas).toHaveProperty([reference]);
  });

  test('has no empty "parameters", "properties" or "required", which Go clients would drop', () => {
    expect(JSON.stringify(document).match(/"(parameters|properties|required)":(\[\]|\{\})/g)).toBeNull();
  });

  test('every PATCH declares the kind, field validation and strategic merge, which kubectl requires', () => {
    const patches = Object.values(document.paths).flatMap((item) => (item.patch ? [item.patch] : []));
    expect(patches.length).toBeGreaterThan(0);
    for (const patch of patches) {
      expect(patch['x-kubernetes-group-version-kind'].kind).not.toBe('');
      expect(patch.parameters.map((parameter) => parameter.name)).toEqual(
        expect.arrayContaining(['dryRun', 'fieldManager', 'fieldValidation', 'force']),
      );
      expect(patch.requestBody?.content).toHaveProperty(['application/strategic-merge-patch+json']);
    }
  });
});

test('servedSchemas() omits the definitions of a disabled API version', () => {
  const all = builtInSchemas();
  expect(servedSchemas(all, registry.definitions)).toBe(all);
  const shown = servedSchemas(all, createKindRegistry().definitions).definitions;
  const hidden = [...all.definitions.keys()].filter((name) => !shown.has(name));
  expect(hidden).toContain('io.k8s.api.admissionregistration.v1beta1.Mutation');
  expect(hidden.filter((name) => !name.startsWith('io.k8s.api.admissionregistration.v1beta1.'))).toEqual([]);
});

test('schemas keep their merge keys and group-version-kind', () => {
  const { schemas } = read('api/v1').components;
  expect(schemas['io.k8s.api.core.v1.PodSpec']).toMatchObject({
    properties: { containers: { 'x-kubernetes-patch-merge-key': 'name', 'x-kubernetes-patch-strategy': 'merge' } },
  });
  expect(schemas['io.k8s.api.core.v1.Pod']).toMatchObject({
    properties: { spec: { allOf: [{ $ref: '#/components/schemas/io.k8s.api.core.v1.PodSpec' }] } },
    'x-kubernetes-group-version-kind': [{ group: '', kind: 'Pod', version: 'v1' }],
  });
});

test('kinds and fields have descriptions, including fields that are a $ref', () => {
  const { bytes } = createOpenApi(builtInSchemas(), createKindRegistry().definitions, 'v1.37.0').document('api/v1')!;
  const { schemas } = JSON.parse(bytes.toString()).components;
  const { description, properties } = schemas['io.k8s.api.core.v1.Event'];
  expect(description).toMatch(/^Event is a report/);
  expect(properties.involvedObject.description).toMatch(/object/);
  expect(schemas['io.k8s.api.core.v1.PodSpec'].properties.affinity).toEqual({
    description: expect.stringContaining('scheduling constraints'),
    allOf: [{ $ref: '#/components/schemas/io.k8s.api.core.v1.Affinity' }],
  });
});
