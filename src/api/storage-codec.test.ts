import fc from 'fast-check';
import { expect, test } from 'vitest';
import { canonicalJson } from './canonical-json.ts';
import {
  decodeHead,
  decodeManagedFields,
  decodeStored,
  decodeWithoutManagedFields,
  encodeChanged,
  encodeForStorage,
  withMembers,
  withResourceVersion,
} from './storage-codec.ts';
import type { KubernetesObject } from './types.ts';

const pod = {
  spec: { containers: [{ name: 'a', image: 'x' }] },
  metadata: { name: 'a', annotations: { quoted: '"metadata":{' }, resourceVersion: '4' },
  kind: 'Pod',
  apiVersion: 'v1',
};

test('encodeForStorage() puts apiVersion, kind, metadata first and drops the resource version', () => {
  expect(Buffer.from(encodeForStorage(pod)).toString()).toBe(
    '{"apiVersion":"v1","kind":"Pod","metadata":{"annotations":{"quoted":"\\"metadata\\":{"},"name":"a"},' +
      '"spec":{"containers":[{"image":"x","name":"a"}]}}',
  );
  expect(pod.metadata.resourceVersion).toBe('4');
});

test('withResourceVersion() inserts the resource version, also into empty metadata', () => {
  const bytes = encodeForStorage(pod);
  expect(JSON.parse(withResourceVersion(bytes, 77n).toString())).toEqual(decodeStored(bytes, 77));
  const bare = encodeForStorage({ apiVersion: 'v1', kind: 'Pod' });
  expect(withResourceVersion(bare, 3).toString()).toBe(
    '{"apiVersion":"v1","kind":"Pod","metadata":{"resourceVersion":"3"}}',
  );
});

test('decodeHead() returns apiVersion, kind and metadata for arbitrary content', () => {
  fc.assert(
    fc.property(fc.dictionary(fc.string(), fc.jsonValue()), fc.jsonValue(), (annotations, data) => {
      const metadata = { name: 'a', annotations };
      const bytes = encodeForStorage({ apiVersion: 'v1', kind: 'ConfigMap', metadata, data } as KubernetesObject);
      const { data: _, ...head } = decodeStored(bytes, 7) as KubernetesObject & { data: unknown };
      expect(decodeHead(bytes, 7)).toEqual(head);
    }),
  );
});

test.each(['[', ']', '],', '],"name":"', [], [[1], 'x'], { list: [], name: 'inner' }])(
  'decodes managedFields that contain %j separately from the rest of the object',
  (odd) => {
    const managedFields = [{ fieldsV1: { 'f:odd': odd }, manager: 'a' }];
    const object = {
      apiVersion: 'v1',
      kind: 'Pod',
      metadata: { managedFields, name: 'a' },
      spec: { list: [], name: 'b' },
    };
    const bytes = encodeForStorage(object);
    expect(decodeManagedFields(bytes)).toEqual(managedFields);
    expect(decodeWithoutManagedFields(bytes, 7)).toEqual({ ...object, metadata: { name: 'a', resourceVersion: '7' } });
  },
);

test('decodes managedFields and the rest separately for arbitrary content', () => {
  const member = fc.constantFrom('annotations', 'labels', 'managedFieldz', 'name', 'managedFields\\');
  fc.assert(
    fc.property(
      fc.dictionary(member, fc.jsonValue()),
      fc.option(fc.array(fc.dictionary(fc.string(), fc.jsonValue())), { nil: undefined }),
      fc.jsonValue(),
      (others, managedFields, spec) => {
        const nested = { metadata: { managedFields: [spec] } };
        const object = { apiVersion: 'v1', kind: 'Pod', metadata: { ...others, managedFields }, spec: nested };
        const bytes = encodeForStorage(object as unknown as KubernetesObject);
        const { metadata, ...rest } = decodeStored(bytes, 7);
        const { managedFields: stored, ...lean } = metadata!;
        expect(decodeWithoutManagedFields(bytes, 7)).toEqual({ ...rest, metadata: lean });
        expect(decodeManagedFields(bytes)).toEqual(stored);
      },
    ),
  );
});

test('withMembers() yields the same bytes as encoding the changed object, or undefined without a spec', () => {
  // Use few names, so that the members being set often exist already.
  const members = fc.dictionary(
    fc.stringMatching(/^[a-c][A-Bb]?$/),
    fc.oneof(fc.jsonValue(), fc.constant('"spec":{}')),
  );
  fc.assert(
    fc.property(fc.array(members, { minLength: 4, maxLength: 4 }), fc.option(members), (all, before) => {
      const [metadata, spec, inMetadata, inSpec] = all;
      const kind = { apiVersion: 'v1', kind: 'Pod' };
      const old = encodeForStorage({ ...kind, metadata, spec, ...(before && { status: before }) } as KubernetesObject);
      const status = { ...before, phase: 'x' };
      const after = { ...kind, metadata: { ...metadata, ...inMetadata }, spec: { ...spec, ...inSpec }, status };
      expect(Buffer.from(withMembers(old, { ...inMetadata, d: undefined }, inSpec!, status)!).toString()).toBe(
        Buffer.from(encodeForStorage(after as KubernetesObject)).toString(),
      );
    }),
    { numRuns: 500 },
  );
  expect(withMembers(encodeForStorage({ apiVersion: 'v1', kind: 'Pod' }), {}, { nodeName: 'a' }, {})).toBeUndefined();
});

test('decodeHead() rejects input that is truncated anywhere before the end of the metadata', () => {
  const bytes = encodeForStorage(pod);
  const metadataEnd = Buffer.from(bytes).indexOf(',"spec"');
  for (let length = 0; length < metadataEnd; length++) expect(() => decodeHead(bytes.subarray(0, length), 7)).toThrow();
});

test('canonicalJson() parses back to the original value and does not depend on key order', () => {
  fc.assert(
    fc.property(fc.jsonValue(), (value) => {
      const plain = JSON.parse(JSON.stringify(value));
      const text = canonicalJson(plain);
      expect(JSON.parse(text)).toEqual(plain);
      expect(canonicalJson(reversed(plain))).toBe(text);
    }),
  );
});

function reversed(value: unknown): unknown {
  if (Array.isArray(value)) return value.map(reversed);
  if (value === null || typeof value !== 'object') return value;
  return Object.fromEntries(
    Object.entries(value)
      .reverse()
      .map(([key, inner]) => [key, reversed(inner)]),
  );
}

test('encodeChanged() handles unchanged, changed and removed managed fields', () => {
  const managedFields = [{ manager: 'a"]}é', fieldsV1: { 'f:spec': { 'k:{"name":"c"}': {} } } }];
  const bytes = encodeForStorage({ apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a', managedFields }, spec: {} });
  const before = decodeStored(bytes, 7);
  for (const more of [{ labels: { zone: 'b' } }, { managedFields: [{ manager: 'b' }] }, { managedFields: undefined }]) {
    const after = { ...before, metadata: { ...before.metadata, ...more } };
    expect(Buffer.from(encodeChanged(bytes, before, after)).toString()).toBe(
      Buffer.from(encodeForStorage(after)).toString(),
    );
  }
});

test('encodeChanged() yields the same bytes as encodeForStorage(), whichever members are unchanged', () => {
  const member = fc.constantFrom('data', 'spec', 'status', 'type', 'webhooks', 'a', 'z');
  const members = fc.dictionary(member, fc.jsonValue(), { noNullPrototype: true });
  fc.assert(
    fc.property(members, members, fc.subarray(['data', 'spec', 'status', 'type', 'a', 'z']), (had, has, kept) => {
      const head = { apiVersion: 'v1', kind: 'Pod', metadata: { name: 'a', labels: { '"spec":{': '}' } } };
      const bytes = encodeForStorage({ ...head, ...had } as KubernetesObject);
      const before = decodeStored(bytes, 7);
      const common = Object.fromEntries(kept.map((name) => [name, before[name]]));
      const after = { ...head, metadata: { name: 'a"}' }, ...has, ...common } as KubernetesObject;
      expect(Buffer.from(encodeChanged(bytes, before, after)).toString()).toBe(
        Buffer.from(encodeForStorage(after)).toString(),
      );
    }),
  );
});
