import { expect, it } from 'vitest';
import { cdiProblem } from './cdi-support.ts';

it.each([
  ['1.6.20~ds1', undefined, 'install containerd 1.7.2 or later'],
  ['v1.7.1', true, 'install containerd 1.7.2 or later'],
  ['v1.7.27', false, 'set enable_cdi = true'],
  ['v2.1.0', false, 'set enable_cdi = true'],
  ['unknown', undefined, 'set enable_cdi = true'],
])('reports that containerd %s with enable_cdi %s would ignore CDI devices', (version, isEnabled, remedy) => {
  expect(cdiProblem(version, isEnabled)).toContain(remedy);
});

it('accepts containerd 1.7 with CDI turned on, and containerd 2 by default', () => {
  expect(cdiProblem('v1.7.2', true)).toBeUndefined();
  expect(cdiProblem('2.3.0+unknown', undefined)).toBeUndefined();
});
