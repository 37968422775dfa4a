import { expect, test } from 'vitest';
import { subPathOf } from './sub-path.ts';

const env = [
  { name: 'POD', value: 'web-0' },
  { name: 'TENANT', value: '' },
];
const expand = (fields: object) => subPathOf({ name: 'data', mountPath: '/data', ...fields }, env);

test('expands variables, and leaves escaped references and a plain subPath alone', () => {
  expect(expand({ subPathExpr: 'logs/$(POD)/$$(OTHER)' })).toBe('logs/web-0/$(OTHER)');
  expect(expand({ subPathExpr: '', subPath: '$(POD)' })).toBe('$(POD)');
});

test('refuses empty and undefined variables instead of mounting the whole volume', () => {
  expect(() => expand({ subPathExpr: '$(TENANT)' })).toThrow('missing value for TENANT in the subPathExpr');
  expect(() => expand({ subPathExpr: '$(A)/$(POD)/$(B)/$(A)' })).toThrow('missing value for A, B in');
});
