import { expect, test } from 'vitest';
import { declare } from './declaration.ts';

test("the size estimate of metadata.name uses Kubernetes' limit of 253 characters, or the schema's maxLength if lower", () => {
  const maxBytes = (maxLength?: number) => {
    const metadata = { type: 'object', properties: { name: { type: 'string', maxLength } } } as const;
    const root = declare({ type: 'object', properties: { metadata } }, true);
    return root?.fields?.get('metadata')?.fields?.get('name')?.maxElements;
  };
  expect([maxBytes(), maxBytes(1000), maxBytes(10)]).toEqual([253 * 4, 253 * 4, 10 * 4]);
});
