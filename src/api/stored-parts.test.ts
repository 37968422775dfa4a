import fc from 'fast-check';
import { expect, test } from 'vitest';
import { decodeStored, encodeForStorage } from './storage-codec.ts';
import { splitStored } from './stored-parts.ts';
import type { KubernetesObject } from './types.ts';

const json = fc.jsonValue({ maxDepth: 2 }).map((value) => JSON.parse(JSON.stringify(value)) as unknown);
const metadata = fc.record(
  {
    annotations: fc.dictionary(fc.string(), fc.string(), { noNullPrototype: true }),
    managedFields: fc.array(json, { minLength: 1, maxLength: 3 }),
    name: fc.string(),
    aFieldBefore: json,
    zFieldBehind: json,
  },
  { requiredKeys: [], noNullPrototype: true },
);

test('splitStored returns the full metadata as text and the rest as an object', () => {
  fc.assert(
    fc.property(metadata, json, fc.integer({ min: 0, max: 1e12 }), (meta, spec, revision) => {
      const object = { apiVersion: 'v1', kind: 'Pod', metadata: meta, spec } as unknown as KubernetesObject;
      const bytes = encodeForStorage(object);
      const parts = splitStored(bytes, revision);
      const { metadata: whole, ...rest } = decodeStored(bytes, revision);
      if (revision === 0) delete whole?.resourceVersion;
      expect(JSON.parse(parts.metadata)).toEqual(whole);
      const { managedFields: _, resourceVersion: __, ...lean } = whole ?? {};
      expect(parts.object).toEqual({ ...rest, metadata: lean });
    }),
    { numRuns: 1_000 },
  );
});

test('splitStored omits the named spec members at any position', () => {
  const spec = fc.dictionary(
    fc.constantFrom('a', 'b', 'c', 'd'),
    fc.oneof(fc.array(json), fc.constant({ b: [1], '"': 'a' })),
    {
      noNullPrototype: true,
    },
  );
  fc.assert(
    fc.property(spec, (made) => {
      const object = {
        apiVersion: 'v1',
        kind: 'Pod',
        metadata: { name: 'a' },
        spec: made,
      } as unknown as KubernetesObject;
      const { a: _, c: __, ...shown } = made;
      expect(splitStored(encodeForStorage(object), 5, ['a', 'c']).object).toEqual({ ...object, spec: shown });
    }),
  );
});
