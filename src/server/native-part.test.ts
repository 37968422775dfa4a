import { expect, test } from 'vitest';
import { nativePartProblem } from './native-part.ts';

test('nativePartProblem reports no problem on this host, and a one-line message for a platform without a RocksDB build', () => {
  expect(nativePartProblem()).toBeUndefined();
  expect(nativePartProblem('linux-riscv64')).toMatch(/^masters do not run on linux-riscv64: .*$/);
});

test('nativePartProblem names the library that is too old, and the remedy', () => {
  const load = () => {
    throw new Error('version GLIBCXX_3.4.30 not found');
  };
  expect(nativePartProblem('linux-x64', load)).toMatch(/GLIBCXX_3.4.30 not found.*install Trimast's archive/);
});
