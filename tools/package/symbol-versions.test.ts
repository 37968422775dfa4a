import { readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { expect, test } from 'vitest';
import { bindEarlierConditionWait, checkSymbolVersions, isInBaseline } from './symbol-versions.ts';

test('isInBaseline compares versions numerically and rejects unknown families', () => {
  const present = ['GLIBC_2.4', 'GLIBC_2.34', 'GLIBCXX_3.4', 'GLIBCXX_3.4.9', 'GCC_3.0'];
  const absent = ['GLIBC_2.35', 'GLIBCXX_3.4.30', 'CXXABI_1.3.14', 'GLIBC_ABI_DT_RELR', 'OPENSSL_3.0.0'];
  expect([...present, ...absent].filter(isInBaseline)).toEqual(present);
});

test.runIf(process.platform === 'linux')(
  'the published RocksDB binary fails the symbol version check, and passes after bindEarlierConditionWait',
  () => {
    const elf = readFileSync(
      createRequire(import.meta.url).resolve(`@harperfast/rocksdb-js-linux-${process.arch}-glibc`),
    );
    expect(() => checkSymbolVersions(elf, 'RocksDB')).toThrow(/needs GLIBCXX_3.4.30 \(\w+condition_variable\w+\)\./);
    bindEarlierConditionWait(elf);
    expect(() => checkSymbolVersions(elf, 'RocksDB')).not.toThrow();
  },
);
