import { expect, test } from 'vitest';
import { declare } from './declaration.ts';

test("the name of a resource is bounded by Kubernetes' limit or by the schema's lower one", () => {
  const maxBytes = (maxLength?: number) => {
    const metadata = { type: 'object', properties: { name: { type: 'string', maxLength } } } as const;
    const root = declare({ type: 'object', properties: { metadata } }, true);
    return root?.fields?.get('metadata')?.fields?.get('name')?.maxElements;
  };
  expect([maxBytes(), maxBytes(1000), maxBytes(10)]).toEqual([253 * 4, 253 * 4, 10 * 4]);
});
