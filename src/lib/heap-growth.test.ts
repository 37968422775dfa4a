import { expect, it } from 'vitest';
import { growthOption } from './heap-growth.ts';

it.each([
  [40, 120, 40],
  [40, 200, 100],
  [300, 200, 300],
])('started with %i percent, a heap of %i MiB grows by %i', (usual, mib, percent) => {
  expect(growthOption(`--heap-growing-percent=${usual}`, mib * 2 ** 20)).toBe(`--heap-growing-percent=${percent}`);
});
