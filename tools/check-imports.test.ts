import { expect, test } from 'vitest';
import { checkImports } from './check-imports.ts';

const rules = { 'src/lib': [], 'src/raft/core': ['src/lib'], 'src/raft': ['src/lib'], 'src/api': ['src/lib'] };
const check = (file: string, text: string) => checkImports(new Map([[file, text]]), rules).map((item) => item.imports);

test('a folder may import itself and what its rule names', () => {
  expect(check('src/api/a.ts', `import { x } from './b.ts';\nimport type { y } from '../lib/y.ts';`)).toEqual([]);
});

test('anything else is a violation, whatever the form of the import', () => {
  expect(check('src/api/a.ts', `import { x } from '../raft/x.ts';`)).toEqual(['src/raft/x.ts']);
  expect(check('src/api/a.ts', `export {\n  x,\n} from '../raft/x.ts';`)).toEqual(['src/raft/x.ts']);
  expect(check('src/api/a.ts', `const x = await import('../raft/x.ts');`)).toEqual(['src/raft/x.ts']);
  expect(check('src/lib/a.ts', `import '../api/x.ts';`)).toEqual(['src/api/x.ts']);
});

test('a folder may import its own stricter part, but the part not the folder', () => {
  expect(check('src/raft/node.ts', `import { x } from './core/raft.ts';`)).toEqual([]);
  expect(check('src/raft/core/raft.ts', `import { x } from '../node.ts';`)).toEqual(['src/raft/node.ts']);
});

test('the installer and the local cluster share only the host directory', () => {
  const crossings = (file: string, target: string) =>
    checkImports(new Map([[file, `import { x } from '${target}';`]]), { 'src/cli': [] }).length;
  expect(crossings('src/cli/install/a.ts', '../local-cluster/x.ts')).toBe(1);
  expect(crossings('src/cli/host/a.ts', '../install/x.ts')).toBe(1);
  expect(crossings('src/cli/install/a.ts', '../host/x.ts')).toBe(0);
});

test('a forwarding module is not for our own code', () => {
  const files = new Map([
    ['src/lib/old.ts', '/** @deprecated A released import path. */'],
    ['src/api/a.ts', `import { x } from '../lib/old.ts';`],
  ]);
  expect(checkImports(files, rules)).toEqual([{ file: 'src/api/a.ts', imports: 'src/lib/old.ts' }]);
});
