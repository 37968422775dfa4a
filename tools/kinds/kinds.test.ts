import { expect, test } from 'vitest';
import { compareReleases, type Facts } from './compare.ts';
import type { Generated } from './files.ts';
import { mergeRelease, type Upstream } from './merge.ts';
import { omitDisabled } from './omit-disabled.ts';
import { addEnums, type Schemas } from './read-schemas.ts';
import { openRelease } from './release.ts';

const spec = 'io.k8s.api.core.v1.Spec';
const text = { type: 'string' };
const gate = (isOn: boolean, preRelease: string) => ({ default: isOn, lockToDefault: false, preRelease });
const served: Generated = {
  schemas: { [spec]: { properties: { kept: text, dropped: text } } },
  messages: { [spec]: { 1: ['kept', 'string', ''], 2: ['dropped', 'string', ''] } },
  release: { version: '1.1.0', addedFields: {} },
};
const upstream: Upstream = {
  version: '1.2.0',
  minor: '1.2',
  schemas: { [spec]: { properties: { kept: text, added: text }, required: ['kept'] } },
  messages: { [spec]: { 1: ['kept', 'string', ''], 3: ['added', 'string', ''] } },
};

test('the comparison lists what was added, changed and removed', () => {
  const resource = (groupVersion: string) => ({
    groupVersion,
    name: 'as',
    kind: 'A',
    namespaced: true,
    singularName: 'a',
    verbs: ['get'],
  });
  const from: Facts = {
    version: '1.1.0',
    schemas: served.schemas,
    resources: [resource('g/v1beta1')],
    gates: { G: gate(false, 'Alpha') },
  };
  const to: Facts = {
    version: '1.2.0',
    schemas: upstream.schemas,
    resources: [resource('g/v1')],
    gates: { G: gate(true, 'Beta') },
  };
  const listing = compareReleases(from, to).replaceAll('\n\n', '\n');
  expect(listing).toContain('## Resources served by default\n### New (1)\n- `g/v1 as`: kind A');
  expect(listing).toContain('## Alpha and beta resources\n### Gone (1)\n- `g/v1beta1 as`');
  expect(listing).toContain('### New (1)\n- `core.v1.Spec.added`: type string');
  expect(listing).toContain('### Changed (1)\n- `core.v1.Spec.kept`: required unset → yes');
  expect(listing).toContain('### Gone (1)\n- `core.v1.Spec.dropped`');
  expect(listing).toContain('- `G`: stage Alpha → Beta; default off → on');
  expect(compareReleases(to, to)).not.toContain('###');
});

test('merging keeps dropped fields, records added ones, and changes nothing when repeated', () => {
  const merged = mergeRelease(served, upstream);
  expect(Object.keys(merged.schemas[spec]!.properties!)).toEqual(['added', 'dropped', 'kept']);
  expect(Object.keys(merged.messages[spec]!)).toEqual(['1', '2', '3']);
  expect(merged.release).toEqual({
    version: '1.2.0',
    addedFields: { '1.2': { [spec]: ['added'] } },
  });
  expect(merged.schemas[spec]!.required).toBeUndefined();
  expect(mergeRelease(merged, upstream)).toEqual(merged);
});

test('merging rejects a release that reuses a protobuf field number', () => {
  const messages: Upstream['messages'] = { [spec]: { 2: ['other', 'int', ''] } };
  expect(() => mergeRelease(served, { ...upstream, messages })).toThrow(`field 2 of ${spec}`);
});

test('a field behind a disabled gate is left out with its type, unless it is already served', () => {
  const schemas: Schemas = { [spec]: { properties: { kept: text, added: { $ref: 'Alpha' } } }, Alpha: text };
  const input = { schemas, messages: upstream.messages, fieldGates: { [spec]: { kept: ['G'], added: ['G'] } } };
  const off = omitDisabled({ ...input, gates: { G: gate(false, 'Alpha') } }, served.schemas);
  expect(off.schemas).toEqual({ [spec]: { properties: { kept: text } } });
  expect(Object.keys(off.messages[spec]!)).toEqual(['1']);
  expect(omitDisabled({ ...input, gates: { G: gate(true, 'Beta') } }, served.schemas).schemas).toEqual(schemas);
});

test("addEnums reads a field's enum values from the generated Go source", () => {
  const schemas: Schemas = { [spec]: { properties: { mode: { type: 'string' } } } };
  addEnums(
    schemas,
    'func schema_k8sio_api_core_v1_Spec(ref) {\n\t\t\t\t\t"mode": {\n\t\t\t\t\t\t\tEnum: []interface{}{"A", "B"},\n',
  );
  expect(schemas[spec]!.properties!.mode!.enum).toEqual(['A', 'B']);
});

test('openRelease rejects a version without a patch number', () => {
  expect(openRelease('v1.38.0-rc.0')).toMatchObject({ version: '1.38.0-rc.0', minor: '1.38' });
  expect(() => openRelease('1.38')).toThrow('write it as 1.37.3');
});
