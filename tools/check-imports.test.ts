import { expect, test } from 'vitest';
import { checkImports } from './check-imports.ts';

const rules = { 'src/lib': [], 'src/raft/core': ['src/lib'], 'src/raft': ['src/lib'], 'src/api': ['src/lib'] };
const check = (file: string, text: string) => checkImports(new Map([[file, text]]), rules).map((item) => item.imports);

test('a directory may import from itself and from the directories in its rule', () => {
  expect(check('src/api/a.ts', `import { x } from './b.ts';\nimport type { y } from '../lib/y.ts';`)).toEqual([]);
});

test('an import that no rule allows is a violation, also as a re-export, dynamic import or side-effect import', () => {
  expect(check('src/api/a.ts', `import { x } from '../raft/x.ts';`)).toEqual(['src/raft/x.ts']);
  expect(check('src/api/a.ts', `export {\n  x,\n} from '../raft/x.ts';`)).toEqual(['src/raft/x.ts']);
  expect(check('src/api/a.ts', `const x = await import('../raft/x.ts');`)).toEqual(['src/raft/x.ts']);
  expect(check('src/lib/a.ts', `import '../api/x.ts';`)).toEqual(['src/api/x.ts']);
});

test('a directory may import from a subdirectory with stricter rules, but not the reverse', () => {
  expect(check('src/raft/node.ts', `import { x } from './core/raft.ts';`)).toEqual([]);
  expect(check('src/raft/core/raft.ts', `import { x } from '../node.ts';`)).toEqual(['src/raft/node.ts']);
});

test('the installer may import from the host directory but not from the local cluster, and the host directory not from the installer', () => {
  const crossings = (file: string, target: string) =>
    checkImports(new Map([[file, `import { x } from '${target}';`]]), { 'src/cli': [] }).length;
  expect(crossings('src/cli/install/a.ts', '../local-cluster/x.ts')).toBe(1);
  expect(crossings('src/cli/host/a.ts', '../install/x.ts')).toBe(1);
  expect(crossings('src/cli/install/a.ts', '../host/x.ts')).toBe(0);
});

test('importing a forwarding module is a violation', () => {
  const files = new Map([
    ['src/lib/old.ts', '/** @deprecated A released import path. */'],
    ['src/api/a.ts', `import { x } from '../lib/old.ts';`],
  ]);
  expect(checkImports(files, rules)).toEqual([{ file: 'src/api/a.ts', imports: 'src/lib/old.ts' }]);
});
