import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { collectLicenses } from '../package/licenses.ts';
import { billOfMaterials, bundledPackages } from './sbom.ts';

test('lists Node.js and each bundled package once', () => {
  const licenses = collectLicenses([createRequire(import.meta.url).resolve('@grpc/grpc-js')]);
  const product = { name: 'trimast', version: '1.0.0', license: 'Apache-2.0' };
  expect(billOfMaterials(product, '26.0.0', bundledPackages(licenses + licenses)).components).toMatchObject([
    { purl: 'pkg:generic/node@26.0.0' },
    { purl: expect.stringMatching(/^pkg:npm\/%40grpc\/grpc-js@\d/), licenses: [{ expression: 'Apache-2.0' }] },
  ]);
});
